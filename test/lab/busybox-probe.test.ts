/** The probe's script under BusyBox, against a server on the loopback address. */
import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, onTestFinished, test } from 'vitest'
import { shellScript } from '#sources/pods/try-from-pod'

const busybox = '/usr/bin/busybox'

test.skipIf(!existsSync(busybox))('a server that accepts and never closes counts as connected', async () => {
  const tools = mkdtempSync(join(tmpdir(), 'portolan-busybox-'))
  onTestFinished(() => rmSync(tools, { recursive: true }))
  for (const name of ['sh', 'nc', 'cat']) symlinkSync(busybox, join(tools, name))
  const server = createServer({ allowHalfOpen: true }, (socket) => socket.unref()).listen(0, '127.0.0.1')
  onTestFinished(() => void server.close())
  await once(server, 'listening')
  const words = ['-c', shellScript, '127.0.0.1', String(server.address().port), 'tcp']
  const { stderr } = await promisify(execFile)(join(tools, 'sh'), words, { env: { PATH: tools }, timeout: 60_000 })
  expect(stderr).toContain('portolan connected')
})
