import { expect, test } from 'vitest'
import { shownTitlesOf } from './shown-title'

const denial = (protocol, port = 1, endPort = 65_535) => ({
  source: 'a/web',
  target: 'b/db',
  protocol,
  port,
  endPort,
  addresses: [],
})

test.each([
  ['every protocol', [denial('TCP'), denial('UDP'), denial('SCTP')], ['a/web → b/db:*']],
  ['two protocols', [denial('TCP'), denial('UDP')], ['a/web → b/db:*/TCP', 'a/web → b/db:*/UDP']],
  ['a line', ['a/web → b/db:1-65535/UDP', 'Group a/*'], ['a/web → b/db:*/UDP', 'Group a/*']],
  ['a smaller range', [denial('UDP', 1024)], ['a/web → b/db:1024-65535/UDP']],
])('a denial of %s has the ports of a pattern', (_, subjects, titles) => {
  expect(shownTitlesOf(subjects)).toEqual(titles)
})
