import assert from 'node:assert/strict'
import { test } from 'node:test'
import { addressOf, type Route, routeOf } from './route.ts'

for (const [name, route, address] of [
  ['the first page', { page: 'cluster' }, '#/'],
  ['the leases', { page: 'leases' }, '#/leases'],
  ['the users', { page: 'users' }, '#/users'],
  ['a member', { page: 'member', id: '8e9e05c52164694d' }, '#/members/8e9e05c52164694d'],
  ['a user', { page: 'user', name: 'ada' }, '#/users/ada'],
  ['a role', { page: 'role', name: 'a/b ?' }, '#/roles/a/b%20%3f'],
  ['all keys', { page: 'keys' }, '#/keys'],
  ['a key', { page: 'keys', key: '/config/color' }, '#/keys?key=/config/color'],
  ['a folder', { page: 'keys', folder: '/config/' }, '#/keys?folder=/config/'],
  ['a key as it was', { page: 'keys', key: 'a b', revision: 12 }, '#/keys?key=a%20b&revision=12'],
  ['a v2 key', { page: 'keys', api: 2, key: '/a' }, '#/keys?api=2&key=/a'],
  ['a search', { page: 'keys', find: '/a&b=c', key: '%' }, '#/keys?find=/a%26b%3dc&key=%25'],
  ['another alphabet', { page: 'keys', key: '配置' }, '#/keys?key=%e9%85%8d%e7%bd%ae'],
  ['bytes that are no text', { page: 'keys', key: 'a\udcff' }, '#/keys?key=a%ff'],
] satisfies [string, Route, string][]) {
  test(`an address leads to ${name}`, () => {
    assert.equal(addressOf(route), address)
    assert.deepEqual(routeOf(address), route)
  })
}

test('a hand-typed URL is parsed', () => {
  assert.deepEqual(routeOf('#/keys?key=/配置/颜色?&revision=x'), { page: 'keys', key: '/配置/颜色?' })
  assert.deepEqual(routeOf(''), { page: 'cluster' })
  assert.deepEqual(routeOf('#/nowhere'), { page: 'cluster' })
})
