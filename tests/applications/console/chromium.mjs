// Where the browser is.

import { spawnSync } from "node:child_process";

export const executablePath = ["chromium", "google-chrome"]
  .map((name) => spawnSync("which", [name], { encoding: "utf8" }).stdout.trim())
  .find(Boolean);
