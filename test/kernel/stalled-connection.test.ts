/** The age that the conntrack table gives a connection whose receiver has stopped reading. */
import { expect, onTestFinished, test } from 'vitest'
import { describeKernel } from './describe-kernel'
import { createNamespaces, inside, removeNamespaces } from './namespace'
import { mustRun } from './run-command'

/** Fills the window of one connection. Once the kernel has shortened its timeout, it prints the entry's idle seconds. */
const program = `
import { execFileSync } from 'node:child_process'
import { connect, createServer } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
const { dumpConntrack } = await import('./src/agent/kernel/capture/dump-conntrack.ts')
const { loadNative } = await import('./src/agent/kernel/native.ts')
createServer({ pauseOnConnect: true }).listen(24002, '127.0.0.1')
connect(24002, '127.0.0.1').write(Buffer.alloc(64e6))
const remaining = () => Number(/^tcp +6 (\\d+) ESTABLISHED/m.exec(execFileSync('conntrack', ['-L'], { stdio: 'pipe' }))?.[1])
for (let tries = 0; tries < 200 && !(remaining() <= 300); tries++) await sleep(100)
const dump = dumpConntrack(loadNative())
while (dump.read(100, ({ idleSeconds }) => console.log(JSON.stringify({ idleSeconds, remaining: remaining() }))));
process.exit(0)`

describeKernel('a stalled connection', () => {
  test('is not dated by its short timeout', () => {
    const [namespace] = createNamespaces(['stalled'])
    onTestFinished(() => removeNamespaces([namespace]))
    mustRun(inside(namespace, ['ip', 'link', 'set', 'lo', 'up']))
    const tracking = 'table inet t { chain out { type filter hook output priority 0; ct state new accept; }; }\n'
    mustRun(inside(namespace, ['nft', '-f', '-']), tracking)
    const printed = mustRun(inside(namespace, [process.execPath, '--import=tsx', '--input-type=module', '-e', program]))
    const { idleSeconds, remaining } = JSON.parse(printed)
    expect(remaining).toBeLessThanOrEqual(300)
    expect(idleSeconds).toBe(0)
  })
})
