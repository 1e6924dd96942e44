"""A link with delay and loss between two devices, for kernels without netem. Node.js cannot create such devices.

Arguments: `tun` or `tap`, and the names of the devices. Each line of input sets the delay of one direction in
milliseconds, and the share of lost packets. The program answers each line with an empty one.
"""
import collections
import errno
import fcntl
import os
import random
import select
import struct
import sys
import time

TUNSETIFF, IFF_NO_PI = 0x400454CA, 0x1000
KIND = {"tun": 1, "tap": 2}[sys.argv[1]]


def create(name):
    device = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH", name.encode(), KIND | IFF_NO_PI))
    return device


one, other = map(create, sys.argv[2:])
delay, loss = 0, 0
packets = collections.deque()
while True:
    wait = max(0, packets[0][0] - time.monotonic()) if packets else None
    for source in select.select([0, one, other], [], [], wait)[0]:
        data = os.read(source, 65536)
        if not data:
            sys.exit()
        if source == 0:
            milliseconds, loss = map(float, data.split())
            delay = milliseconds / 1000
            print(flush=True)
        elif random.random() >= loss:
            packets.append((time.monotonic() + delay, other if source == one else one, data))
    while packets and packets[0][0] <= time.monotonic():
        try:
            os.write(*packets.popleft()[1:])
        except OSError as error:
            # The device at the other end is not up yet, so the packet is lost.
            if error.errno != errno.EIO:
                raise
