import { expect, test } from 'vitest'
import { parseAccessSet, printAccessSet } from '#policies/access/access-text'
import { parseAccessFile, printAccessFile } from './access-file'

const access = 'shop/app=web -> 203.0.113.66/32 on 443'
const line = { ...parseAccessSet(access), verb: 'deny', id: '548c4bc7', by: 'id' }
const textOf = (fields: object): string => printAccessFile({ namespaces: ['shop'], lines: [{ ...line, ...fields }] })

test.each(['a or everyone', 'a|b', 'a\nallow'])('the recorded name %j neither breaks nor widens a line', (name) => {
  const text = textOf({ title: name, servers: [...line.servers, { kind: 'name', name }] })
  expect(parseAccessFile(text, 'file').lines.map(printAccessSet)).toEqual([access])
})

test('a file reads the same with a byte order mark, CRLF and its lines in another order', () => {
  const text = textOf({ reason: 'a "quote", a \\ and a | # too' })
  const saved = `\uFEFF${text.split('\n').reverse().join(' \r\n')}`
  expect(printAccessFile(parseAccessFile(saved, 'file'))).toBe(text)
})
