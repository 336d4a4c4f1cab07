// Formats the JSON logs of several members as readable lines: `etcd1 | info  message key=value`.

/** Longer lines are truncated, because a member's startup configuration would fill the screen. */
const LENGTH_MAX = 400
const HIDDEN = new Set(['level', 'ts', 'caller', 'logger', 'msg', 'stacktrace'])

const DIM = '2'
const RED = '31'
const YELLOW = '33'
const MEMBER_COLOURS = ['36', '35', '32', '34', '33', '31']
const LEVEL_COLOURS = { debug: DIM, info: DIM, warn: YELLOW, error: RED, dpanic: RED, panic: RED, fatal: RED }

/** Returns a function that colours text if `wanted`, and otherwise leaves it unchanged. */
export function painter(wanted) {
  return (colour, text) => (wanted ? `\x1b[${colour}m${text}\x1b[0m` : text)
}

export function prefixOf(name, index, paint) {
  return paint(MEMBER_COLOURS[index % MEMBER_COLOURS.length], `${name} |`)
}

/** Formats one log line. Anything but JSON is passed through. */
export function renderLine(line, paint) {
  let entry
  try {
    entry = JSON.parse(line)
  } catch {
    return line // a message from Node, or a log in another format
  }
  if (entry === null || typeof entry !== 'object' || typeof entry.msg !== 'string') return line
  const level = String(entry.level ?? 'info')
  const fields = Object.entries(entry)
    .filter(([name]) => !HIDDEN.has(name))
    .map(([name, value]) => `${name}=${renderValue(value)}`)
    .join(' ')
  const text = `${paint(LEVEL_COLOURS[level] ?? DIM, level.padEnd(5))} ${entry.msg}`
  const room = LENGTH_MAX - entry.msg.length
  return fields === ''
    ? text
    : `${text} ${paint(DIM, fields.length > room ? `${fields.slice(0, room)} ...` : fields)}`
}

function renderValue(value) {
  if (typeof value === 'string') return /^[^\s"=]+$/.test(value) ? value : JSON.stringify(value)
  return Array.isArray(value) ? `[${value.map(renderValue).join(',')}]` : JSON.stringify(value)
}
