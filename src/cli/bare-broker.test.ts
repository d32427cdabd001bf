import { expect, test } from 'vitest'
import { runWords } from '../../test/support/run-words'
import { expandBareBroker } from './bare-broker'

const expand = (line: string, url: string): string => expandBareBroker(line.split(' '), url).join(' ')

test.each(['check --broker', 'check --broker -o json', 'explain --broker shop/api'])(
  '%s uses PORTOLAN_BROKER, or the default address without it',
  (line) => {
    expect(expand(line, 'http://broker:1')).toBe(line.replace('--broker', '--broker=http://broker:1'))
    expect(expand(line, '')).toBe(line.replace('--broker', '--broker=http://127.0.0.1:8090'))
  },
)

test.each(['check --broker https://other/base', 'check --broker other:8090/', 'check --broker=x', 'check'])(
  '%s is unchanged',
  (line) => expect(expand(line, 'http://broker:1')).toBe(line),
)

test('the help shows that the URL is optional', async () => {
  const { out } = await runWords(['policy', 'review', '--help'])
  expect(out.replaceAll(/\s+/g, ' ')).toContain('--broker [url] Read flows from this broker; without a URL, find')
})
