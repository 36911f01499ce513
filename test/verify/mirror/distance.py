# Carries Ethernet frames between the TAP devices "near" and "far", each after a delay in seconds. Not every kernel has netem.
import collections, fcntl, os, select, struct, sys, time

TUNSETIFF, TAP_WITHOUT_HEADER = 0x400454CA, 0x1002


def tap(name):
    descriptor = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(descriptor, TUNSETIFF, struct.pack("16sH", name, TAP_WITHOUT_HEADER))
    return descriptor


delay, near, far, frames = float(sys.argv[1]), tap(b"near"), tap(b"far"), collections.deque()
print("ready", flush=True)
while True:
    wait = max(0, frames[0][0] - time.monotonic()) if frames else None
    for end in select.select([near, far], [], [], wait)[0]:
        frames.append((time.monotonic() + delay, near + far - end, os.read(end, 65536)))
    while frames and frames[0][0] <= time.monotonic():
        _, end, frame = frames.popleft()
        try:
            os.write(end, frame)
        except OSError:
            pass  # A device that is down loses its frames.
