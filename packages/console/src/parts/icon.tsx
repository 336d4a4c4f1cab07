import type { VNode } from 'preact'

/** SVG paths on a 16x16 grid. */
const lines = {
  add: 'M8 3v10M3 8h10',
  back: 'M10 3 5 8l5 5',
  check: 'm3 8.5 3.5 3.5L13 4.5',
  close: 'm4 4 8 8M12 4l-8 8',
  copy: 'M5.5 5.5h7v8h-7zM3.5 10.5V2.5h7',
  delete: 'M3 4.5h10M6.5 4.5V2.5h3v2M4.5 4.5l.5 9h6l.5-9',
  directory: 'M2 3.5h4L7.5 5H14v7.5H2z',
  down: 'M8 4v8M5 9l3 3 3-3',
  edit: 'm3 13 .7-3L10.5 3.2l2.3 2.3L6 12.3z',
  filter: 'M2.5 4h11M4.5 8h7M6.5 12h3',
  folder: 'm6 4 4 4-4 4',
  leave: 'M9 3H3.5v10H9M7 8h6.5M11 5.5 13.5 8 11 10.5',
  pause: 'M5.5 3.5v9M10.5 3.5v9',
  play: 'm5 3 7.5 5L5 13z',
  past: 'M3 3v3.5h3.5M3.3 6.5A5.2 5.2 0 1 1 3 9.5M8 5.5V8.5l2 1.5',
  search: 'M7 11.5a4.5 4.5 0 1 0 0-9 4.5 4.5 0 0 0 0 9zM10.3 10.3l3.2 3.2',
  value: 'M4 2.5h5l3 3v8H4zM9 2.5v3h3',
} as const

export type IconName = keyof typeof lines

/** A decorative icon, hidden from screen readers. */
export function Icon({ name }: { readonly name: IconName }): VNode {
  return (
    <svg class={`icon icon-${name}`} viewBox="0 0 16 16" aria-hidden="true">
      <path d={lines[name]} />
    </svg>
  )
}
