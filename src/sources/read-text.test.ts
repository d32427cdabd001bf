import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { gzipSync } from 'node:zlib'
import { afterAll, describe, expect, test } from 'vitest'
import { readText } from './read-text'

const directory = mkdtempSync(join(tmpdir(), 'portolan-text-'))
afterAll(() => rmSync(directory, { recursive: true, force: true }))

function readBytes(bytes: Uint8Array): Promise<string> {
  const path = join(directory, 'f')
  writeFileSync(path, bytes)
  return readText(path)
}

const utf16be = (text: string): Buffer => Buffer.from(`\ufeff${text}`, 'utf16le').swap16()

describe('encodings', () => {
  const text = 'kind: Pod # Größe ✓\r\n'

  test.each([
    ['UTF-8', Buffer.from(text)],
    ['UTF-8 with a byte order mark', Buffer.from(`\ufeff${text}`)],
    ['UTF-16 as PowerShell writes it', Buffer.from(`\ufeff${text}`, 'utf16le')],
    ['big-endian UTF-16', utf16be(text)],
    ['gzip', gzipSync(text)],
    ['gzip in several members', Buffer.concat([gzipSync(text.slice(0, 5)), gzipSync(text.slice(5))])],
    ['gzip of UTF-16', gzipSync(Buffer.from(`\ufeff${text}`, 'utf16le'))],
  ])('a file encoded as %s is read', async (_, bytes) => {
    expect(await readBytes(bytes)).toBe(text)
  })

  test('an empty file is returned as empty text', async () => {
    expect(await readBytes(Buffer.alloc(0))).toBe('')
  })

  test.each([
    ['a binary file', Buffer.from([0x7f, 0x45, 0x4c, 0x46, 0, 0, 0, 0]), 1],
    ['zstd', Buffer.from([0x28, 0xb5, 0x2f, 0xfd, 1]), 1],
    ['Latin-1', Buffer.from('a: b\nc: caf\xe9\n', 'latin1'), 2],
    ['UTF-16 without a byte order mark', Buffer.from('kind: Pod', 'utf16le'), 1],
    ['UTF-16 that is truncated inside a character', Buffer.from([0xff, 0xfe, 0x41, 0, 0x00, 0xd8]), 1],
  ])('%s is rejected with a fix', async (_, bytes, line) => {
    const sentence = `is not UTF-8 text (invalid bytes in line ${line}); save it as UTF-8, or unpack it if it is compressed`
    await expect(readBytes(bytes)).rejects.toMatchObject({
      code: 'input.unreadable',
      message: `${join(directory, 'f')} ${sentence}`,
    })
  })

  test.each([
    ['cut', gzipSync('kind: Pod\n'.repeat(100)).subarray(0, 30), 'the gzip data ends too early'],
    [
      'damaged',
      Buffer.concat([gzipSync('x').subarray(0, 10), Buffer.from('not deflate at all')]),
      'its gzip data is damaged',
    ],
  ])('rejects gzip data that is %s', async (_, bytes, fact) => {
    const message = `${join(directory, 'f')} cannot be read: ${fact}; write the file again`
    await expect(readBytes(bytes)).rejects.toMatchObject({ code: 'input.unreadable', message })
  })
})

test('a pipe, as from <(command), is read to its end', async () => {
  const pipe = join(directory, 'pipe')
  execFileSync('sh', ['-c', 'mkfifo "$0"', pipe])
  const [text] = await Promise.all([readText(pipe), writeFile(pipe, 'kind: Pod\n')])
  expect(text).toBe('kind: Pod\n')
})

test('the error for an oversized text file does not suggest kubectl', async () => {
  async function* endless() {
    const piece = Buffer.alloc(64 * 1024 * 1024)
    for (;;) yield piece
  }
  await expect(readText('-', { stdin: endless(), say: () => undefined })).rejects.toMatchObject({
    code: 'input.too-large',
    message:
      'standard input contains more than 536 MB, the size limit; check that it is the right file, or extract the part that you need',
  })
})

test('a directory is rejected', async () => {
  await expect(readText(directory)).rejects.toMatchObject({
    message: `${directory} is a directory; specify a file`,
  })
})

test('a long read reports progress after two seconds, and then once a second', async () => {
  async function* slowly() {
    for (let piece = 0; piece < 10; piece++) {
      time += 500
      yield Buffer.alloc(1_000_000, 32)
    }
  }
  let time = 0
  const reported: string[] = []
  await readText('-', {
    stdin: slowly(),
    now: () => time,
    say: (sentence) => reported.push(`${time / 1000} s: ${sentence}`),
  })
  expect(reported).toEqual([
    '2 s: reading standard input: 4 MB so far',
    '3 s: reading standard input: 6 MB so far',
    '4 s: reading standard input: 8 MB so far',
    '5 s: reading standard input: 10 MB so far',
  ])
})
