"""`python -m meridian_kms` runs `meridian`, also when that is not on the PATH."""

import os
import sys

from meridian_kms.command import ProgramNotFound, program

if __name__ == "__main__":
    try:
        path = program()
        os.execvp(path, [path, *sys.argv[1:]])
    except ProgramNotFound as error:
        sys.exit(f"error: {error}")
    except OSError as error:
        sys.exit(f"error: cannot run {path}: {error.strerror}")
