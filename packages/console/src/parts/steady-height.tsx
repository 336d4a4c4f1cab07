import { useLayoutEffect, useRef } from 'preact/hooks'
import type { ComponentChildren, VNode } from 'preact'

/** Keeps its height while the pointer is on a panel below it, so that new content does not move the target of a click. */
export function SteadyHeight({ children }: { readonly children: ComponentChildren }): VNode {
  const host = useRef<HTMLDivElement>(null)
  useLayoutEffect(() => {
    const element = host.current!
    const observer = new ResizeObserver(() => {
      element.style.setProperty('--last-height', `${element.getBoundingClientRect().height}px`)
    })
    observer.observe(element)
    return () => observer.disconnect()
  }, [])
  return (
    <div class="steady-height" ref={host}>
      {children}
    </div>
  )
}
