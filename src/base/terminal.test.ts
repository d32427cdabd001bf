import { expect, test } from 'vitest'
import { field, wrap } from './terminal'

test('a field wraps under its label, and color does not count as width', () => {
  const lines = field({ hasColor: true, width: 40 }, 'FAIL  ', ['the Service has no ready endpoint on node-a'], 'bad')
  expect(lines).toEqual(['\u001b[31mFAIL  \u001b[0mthe Service has no ready endpoint', '      on node-a'])
})

test('a long word stays whole, and control characters are replaced', () => {
  const address = '[2001:db8:1111:2222:3333:4444:5555:6666]:8080'
  expect(wrap({ hasColor: false, width: 30 }, `to ${address} \u001b[2J`)).toEqual(['to', address, '?[2J'])
})

test('a wide terminal still wraps at 100 columns', () => {
  expect(wrap({ hasColor: false, width: 300 }, 'word '.repeat(30).trim()).map(({ length }) => length)).toEqual([99, 49])
})
