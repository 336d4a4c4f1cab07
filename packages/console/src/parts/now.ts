import { useEffect, useState } from 'preact/hooks'

const PERIOD_MS = 5_000

/** The current time in Unix milliseconds. Renders the component again often enough for relative timestamps. */
export function useNow(): number {
  const [, setTicks] = useState(0)
  useEffect(() => {
    const timer = setInterval(() => setTicks((ticks) => ticks + 1), PERIOD_MS)
    return () => clearInterval(timer)
  }, [])
  return Date.now()
}
