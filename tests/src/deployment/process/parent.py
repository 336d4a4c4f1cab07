"""Runs a command on standard streams that this process shares with it, as a shell script does.

Usage: parent.py KIND MODE COMMAND...

It copies the command's output to its own standard error. On standard output, it prints `pid N`, later `exit N` (negative for a
signal), and `state TEXT` after each of these requests from standard input:

    look     nothing else
    change   toggles O_NONBLOCK and the terminal's echo, as a neighbour might
    stall    stops reading the output, and fills it or, like Ctrl-S, stops the terminal
    resume   reads the output again
    close    closes the reading end of the output
    type X   writes a line to the command's input
"""
import ctypes, fcntl, os, pty, resource, select, signal, socket, subprocess, sys, termios, threading

PR_CAPBSET_DROP, CAP_DAC_OVERRIDE, LFLAG = 24, 1, 3
kind, mode, *command = sys.argv[1:]


def open_pair() -> "tuple[int, int]":
    if kind == 'socket':
        first, second = socket.socketpair()
        return first.detach(), second.detach()
    return os.pipe()


if kind == 'terminal':
    reader, output = pty.openpty()
    keyboard, input_ = reader, output
else:
    (reader, output), (input_, keyboard) = open_pair(), open_pair()
shared = sorted({input_, output})
for fd in shared:
    os.set_blocking(fd, mode != 'non-blocking')
if kind == 'foreign pipe':
    # The command may not open it again, even as root.
    os.fchmod(output, 0)
    ctypes.CDLL(None).prctl(PR_CAPBSET_DROP, CAP_DAC_OVERRIDE, 0, 0, 0)
resource.setrlimit(resource.RLIMIT_CORE, (0, 0))


def say(line: str) -> None:
    os.write(1, f'{line}\n'.encode())


def report() -> None:
    flags = [oct(fcntl.fcntl(fd, fcntl.F_GETFL)) for fd in shared]
    say(f'state {flags} {termios.tcgetattr(output)[:4] if kind == "terminal" else ""}')


def stall() -> None:
    sources.remove(reader)
    if kind == 'terminal':
        termios.tcflow(output, termios.TCOOFF)
    if kind == 'socket':
        with socket.socket(fileno=os.dup(output)) as sender:
            sender.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 0)
            try:
                while True:
                    sender.send(b'\n' * 1024, socket.MSG_DONTWAIT)
            except BlockingIOError:
                pass
    while select.select([], [output], [], 0)[1]:
        os.write(output, b'\n' * 4096)


sources = [0, reader]
if mode == 'stalled':
    stall()
report()
child = subprocess.Popen(command, stdin=input_, stdout=output, stderr=output, start_new_session=True)
say(f'pid {child.pid}')
threading.Thread(target=lambda: say(f'exit {child.wait()}'), daemon=True).start()

while True:
    if reader in sources and reader in select.select(sources, [], [])[0]:
        os.write(2, os.read(reader, 65536))
        continue
    request, _, text = os.read(0, 4096).decode().strip().partition(' ')
    if request == '':
        break
    if request == 'change':
        for fd in shared:
            os.set_blocking(fd, not os.get_blocking(fd))
        if kind == 'terminal':
            settings = termios.tcgetattr(output)
            settings[LFLAG] ^= termios.ECHO
            termios.tcsetattr(output, termios.TCSANOW, settings)
    elif request == 'stall':
        stall()
    elif request == 'resume':
        sources.append(reader)
        if kind == 'terminal':
            termios.tcflow(output, termios.TCOON)
    elif request == 'close':
        sources = [0]
        os.close(reader)
    elif request == 'type':
        os.write(keyboard, f'{text}\n'.encode())
    report()
if child.returncode is None:
    os.killpg(child.pid, signal.SIGKILL)
