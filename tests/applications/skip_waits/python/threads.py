"""Rotates keys in a thread pool, until a timer stops that after this many seconds."""

import sys
import threading
from concurrent.futures import ThreadPoolExecutor

from rotation import material, start_rotation


def rotate(interval):
    key, old = start_rotation()
    while material(key) == old:
        if stopped.wait(interval):
            raise TimeoutError("stopped by the timer")


stopped = threading.Event()
timer = threading.Timer(float(sys.argv[1]), stopped.set)
timer.daemon = True
timer.start()
with ThreadPoolExecutor() as pool:
    list(pool.map(rotate, [1, 1.5, 2]))
