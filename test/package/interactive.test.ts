/** `policy review -i` of the built program, in a pseudo-terminal that `script` provides. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'

const record = '-n shop --flows samples/review/flows.jsonl --from samples/review/cluster.yaml'

function startReview() {
  const root = mkdtempSync(join(tmpdir(), 'portolan-terminal-'))
  const directory = join(root, 'policies')
  const command = `${process.execPath} bin/portolan.js policy review ${directory} ${record} -i`
  const child = spawn('script', ['--quiet', '--return', '--command', command, '/dev/null'], {
    env: { ...process.env, NO_COLOR: '1', XDG_STATE_HOME: join(root, 'state') },
  })
  onTestFinished(() => {
    child.kill()
    rmSync(root, { recursive: true })
  })
  let screen = ''
  child.stdout.on('data', (chunk) => {
    screen += chunk
  })
  /** Types the keys once the screen shows the text after the previous keys. */
  async function answer(text: RegExp, keys: string): Promise<void> {
    await expect.poll(() => screen).toMatch(text)
    screen = ''
    child.stdin.write(keys)
  }
  return { directory, answer, screen: () => screen, exited: once(child, 'close') }
}

test.runIf(process.platform === 'linux')(
  'a user closes the shop without an id, and the files are written at the end',
  async () => {
    const { directory, answer, screen, exited } = startReview()
    await answer(/1 of 2: Unexplained.*ends: $/s, '2\r')
    await answer(/2 of 2: Usual.*ends: $/s, 'u\r')
    await answer(/1 of 2: Unexplained.*ends: $/s, 'b\r')
    await answer(/2 of 2: Usual.*ends: $/s, '1\r')
    expect(existsSync(directory)).toBe(false)
    await answer(/last question/, '\r')
    expect((await exited)[0]).toBe(0)
    expect(screen()).toMatch(/Same as .*READY +shop can be closed/s)
    expect(readFileSync(join(directory, 'portolan-access.txt'), 'utf8').match(/^deny /gm)).toHaveLength(2)
  },
)

test.runIf(process.platform === 'linux')('Ctrl-C writes no policy', async () => {
  const { directory, answer, exited } = startReview()
  await answer(/1 of 2.*ends: $/s, '1\r')
  await answer(/2 of 2.*ends: $/s, '\x03')
  expect((await exited)[0]).not.toBe(0)
  expect(existsSync(directory)).toBe(false)
})
