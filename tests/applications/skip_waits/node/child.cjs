// Sleeps after a request, for the milliseconds in its argument.
const { currentMaterial } = require("./app.cjs");

currentMaterial().then(() => setTimeout(() => {}, Number(process.argv[2])));
