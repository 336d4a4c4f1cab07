/** The current route, kept in sync with the browser history. */
import { signal } from '@preact/signals'
import { addressOf, type KeysRoute, type Route, routeOf } from './route.ts'

export const route = signal<Route>(routeOf(location.hash))

addEventListener('popstate', () => {
  route.value = routeOf(location.hash)
})

/** Navigates to a route. @param options `replace`: replace the current history entry instead of adding one */
export function go(to: Route, options: { readonly replace?: boolean } = {}): void {
  const address = addressOf(to)
  if (options.replace === true) history.replaceState(undefined, '', address)
  else if (address !== location.hash) history.pushState(undefined, '', address)
  route.value = to
}

/** The current route if it is on the keys page, otherwise that page's default route. */
export function keysRoute(): KeysRoute {
  return route.value.page === 'keys' ? route.value : { page: 'keys' }
}

/** A route to another key or folder that keeps the current prefix filter. */
export function keysRouteTo(shown: Omit<KeysRoute, 'page' | 'find'>): KeysRoute {
  return { page: 'keys', find: keysRoute().find, ...shown }
}
