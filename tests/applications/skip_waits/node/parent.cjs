// Gives a child process LIMIT_S for a rotation.
const { exec } = require("node:child_process");

const timeout = process.env.LIMIT_S * 1000;
exec(`exec node --eval 'require("./app.cjs").rotate(600000)'`, { timeout }, (error) => {
  if (error) throw error.killed ? new Error("the child timed out") : error;
});
