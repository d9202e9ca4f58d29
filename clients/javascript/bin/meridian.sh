#!/bin/sh
# The command `meridian`. It is a shell script so that the program replaces this process: a parent
# that forwarded signals would deliver Ctrl-C twice, and the second one interrupts a clean stop.
set -eu
program=$(node -e '
  const launcher = require("node:fs").realpathSync(process.argv[1])
  require("node:module").createRequire(launcher)("../program.cjs").printProgram()
' "$0")
exec "$program" "$@"
