import { rmSync } from 'node:fs'
import { expect, test } from 'vitest'
import { gitOpsChange } from '../../../../test/support/gitops-change'

function newTag() {
  const change = gitOpsChange('flux')
  change.edit('clusters/prod/root.yaml', (text) => text.replace('tag: v1', 'tag: v2'))
  return change
}

test('an acceptance covers one version of what was not understood', async () => {
  const { edit, review } = newTag()
  expect((await review('--allow', (await review()).items[0].id, '--reason', 'read')).code).toBe(0)
  edit('clusters/prod/root.yaml', (text) => text.replace('tag: v2', 'tag: v3'))
  expect((await review()).code).toBe(3)
})

test('a change that was not understood is only a warning where no policy applies', async () => {
  const { path, reviewUnrecorded } = newTag()
  for (const side of ['base', 'head']) rmSync(path(`${side}/policies`), { recursive: true })
  const { code, findings } = await reviewUnrecorded()
  expect([code, findings.map(({ message }) => message).join()]).toEqual([0, expect.stringContaining('root.yaml')])
})
