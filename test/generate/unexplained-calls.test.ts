/** `generate` takes the review's view of which recorded calls can be an intruder's. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { runWords } from '../support/run-words'

const [flows, cluster] = ['samples/review/flows.jsonl', 'samples/review/cluster.yaml']

async function generate(kind: string, edit = (text: string) => text) {
  const root = mkdtempSync(join(tmpdir(), 'portolan-generate-'))
  onTestFinished(() => rmSync(root, { recursive: true }))
  const [record, drafts] = [join(root, 'flows.jsonl'), join(root, 'drafts.yaml')]
  writeFileSync(record, edit(readFileSync(flows, 'utf8')))
  const result = await runWords(['generate', kind, '-n', 'shop', '--flows', record, '--from', cluster])
  writeFileSync(drafts, result.out)
  const works = async (client: string): Promise<boolean> =>
    (await runWords(['policy', 'eval', client, 'shop/sts/db:5432', '--from', cluster, '--from', drafts])).code === 0
  return { ...result, works }
}

test.each(['networkpolicy', 'ciliumnetworkpolicy'])(
  'a %s leaves out an unexplained call, and lists it',
  async (kind) => {
    const { code, out, err, works } = await generate(kind)
    expect([code, await works('shop/deploy/api'), await works('shop/deploy/web')]).toEqual([1, true, false])
    expect(err).toMatch(/files.example.net:443 .*generate.unexplained.*shop\/db:5432 .*generate.unexplained/s)
    expect(out).not.toContain('files.example.net')
  },
)

test('a record that is too short to tell gets a rule for every call', async () => {
  const { code, works } = await generate('networkpolicy', (text) => text.replaceAll(/2026-12-\d\d/g, '2026-12-15'))
  expect([code, await works('shop/deploy/web')]).toEqual([0, true])
})
