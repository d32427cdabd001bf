/** The screens of a closed namespace in which an intruder uses a wide rule. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { expect, onTestFinished } from 'vitest'
import { closedLibrary } from '../support/living-cluster'
import { answer, item } from './review-steps'
import { test, textOf, withBrowser } from './steps'

const open = withBrowser()

test('Overview lists new traffic with its bytes and its rule, until it is answered', async () => {
  const { path, addFile } = await closedLibrary()
  addFile('quick-fix.yaml')
  const input = ['--flows', path('flows.jsonl'), '--flows', path('theft.jsonl'), '--from', path('cluster.yaml')]
  const child = spawn(
    process.execPath,
    ['bin/portolan.js', 'policy', 'review', path('work'), '-A', '--web', ...input],
    {
      env: { ...process.env, XDG_STATE_HOME: path('state') },
    },
  )
  const closed = once(child, 'close')
  onTestFinished(async () => {
    child.kill('SIGINT')
    await closed
  })
  const [line] = await Promise.race([once(child.stdout, 'data'), closed])
  const { page } = await open(/http:\S+/.exec(String(line))?.[0] ?? '')
  const list = page.getByRole('region', { name: 'New traffic' })
  await textOf(list).toMatch(/4 GB\s+library\/notify → library\/db:5432.*through \S+quick-fix\.yaml/s)
  await list.getByRole('link').press('Enter')
  await textOf(item(page)).toContain('library/notify → library/db:5432')
  await answer(page, /^Allow/).click()
  await page.getByRole('link', { name: 'Overview' }).press('Enter')
  await page.getByRole('region', { name: 'Namespaces with default deny' }).waitFor()
  expect(await list.count()).toBe(0)
})
