"""Rotates keys in asyncio tasks, with a timeout of this many seconds."""

import asyncio
import sys

from rotation import material, start_rotation


async def rotate(interval):
    key, old = await asyncio.to_thread(start_rotation)
    while await asyncio.to_thread(material, key) == old:
        await asyncio.sleep(interval)


async def main():
    await asyncio.wait_for(asyncio.gather(rotate(1), rotate(1.5)), float(sys.argv[1]))


asyncio.run(main())
