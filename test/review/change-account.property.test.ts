/** Whatever one edit changes in a deployed repository, the account of the change has its file. */
import { readdirSync, readFileSync, rmSync, statSync } from 'node:fs'
import fc from 'fast-check'
import { dump, loadAll } from 'js-yaml'
import { expect, test } from 'vitest'
import { gitOpsChange } from '../support/gitops-change'

const seed = Number(process.env.PORTOLAN_SEED ?? 7)
const numRuns = 60 * Number(process.env.PORTOLAN_FUZZ_FACTOR ?? 1)

function leavesOf(parent): { parent; key: string }[] {
  return Object.entries(parent ?? {}).flatMap(([key, value]) =>
    typeof value === 'object' ? leavesOf(value) : [{ parent, key }],
  )
}

function withOtherField(text: string, choice: number): string {
  const documents = loadAll(text)
  const leaves = leavesOf(documents)
  const { parent, key } = leaves[choice % leaves.length]
  const old = parent[key]
  parent[key] = typeof old === 'boolean' ? !old : typeof old === 'number' ? old + 1 : `${old}x`
  return documents.map((document) => dump(document)).join('---\n')
}

const edits = fc.record({
  deployer: fc.constantFrom('flux', 'argo', 'set'),
  kind: fc.constantFrom('field', 'field', 'field', 'delete', 'add'),
  file: fc.nat(),
  field: fc.nat(),
  newName: fc.constantFrom('notes.txt', 'list.yaml', '.hidden.yaml', 'main.jsonnet', 'data.json'),
})

test(`the account has each changed file (seed ${seed})`, async () => {
  let accounted = 0
  const property = fc.asyncProperty(edits, async ({ deployer, kind, file, field, newName }) => {
    const { path, edit, review, print } = gitOpsChange(deployer)
    const files = readdirSync(path('head'), { recursive: true })
      .map((name) => name.replaceAll('\\', '/'))
      .filter((name) => name.endsWith('.yaml') && statSync(path(`head/${name}`)).isFile())
      .sort()
    const chosen = files[file % files.length]
    const changed = kind === 'add' ? chosen.replace(/[^/]+$/, newName) : chosen
    if (kind === 'delete') rmSync(path(`head/${chosen}`))
    else if (kind === 'add') edit(changed, () => '{"a": 1}\n')
    else edit(chosen, () => withOtherField(readFileSync(path(`head/${chosen}`), 'utf8'), field))
    const { code, account, err } = await review()
    // An invalid manifest is refused, with its name.
    if (code === 2) {
      expect(err).toContain(changed.split('/').at(-1))
      return
    }
    accounted++
    expect(account.map((entry) => entry.file)).toContain(changed)
    if (account.some(({ outcome }) => outcome === 'not-understood'))
      expect((await print()).out).not.toContain('The change affects no access')
  })
  await fc.assert(property, { seed, numRuns })
  expect(accounted).toBeGreaterThan(numRuns / 2)
})
