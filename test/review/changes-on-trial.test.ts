/** `policy review --base` while the cluster has a trial that the repository lacks. */
import { renameSync, rmSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { workload } from '../support/review'
import { addRule, addTrial, commit, copyChange, fromFinance, judge } from '../support/review-changes'
import { change, path, read, write } from '../support/review-repositories'

copyChange()

async function startTrial(...words: string[]): Promise<void> {
  await addTrial(...words)
  renameSync(path('r/head/trial.yaml'), path('trial.yaml'))
}

const judgeOnTrial = () => judge('--from', 'trial.yaml')
const cut = 'denied desk/web → desk/db:5432'
const caller = workload('desk/wiki', '{name: DB_URL, value: "postgres://db.desk:5432/x"}')

describe.each([
  ['a namespace', ['-n', 'desk']],
  ['a workload', ['desk/deployment/db']],
])('the trial of %s', (_, subject) => {
  test.each([
    ['a moved port', () => change('r/head/db.yaml', '5432', '5433')],
    ['a deleted policy', () => rmSync(path('r/head/db.yaml'))],
    ['new labels', () => change('r/head/web-app.yaml', /app: web/g, 'app: shop')],
  ])('does not hide the cut of %s', async (_, edit) => {
    await startTrial(...subject)
    edit()
    const { status, titles, warnings } = await judgeOnTrial()
    expect([status, titles.toSorted()]).toEqual(['not-ready', (await judge()).titles.toSorted()])
    expect(titles).toContain(cut)
    expect(warnings).toMatch(/only until a trial ends: .*desk\/web → desk\/db:5432/)
  })

  test('is not part of the change, and neither is a call that depended on it before', async () => {
    await startTrial(...subject)
    addRule(`{${fromFinance}, ports: [{port: 9187}]}`)
    const { access } = await judge()
    expect(await judgeOnTrial()).toMatchObject({ status: 'ready', access, trials: [], warnings: '' })
  })
})

test('the trial of a namespace does not hide that a renamed workload lacks its access', async () => {
  await startTrial('-n', 'desk')
  write('r/head/web-app.yaml', workload('desk/site'))
  expect((await judgeOnTrial()).items).toMatchObject([{ code: 'client-replaced' }])
})

test('the trial of a namespace does not hide that access is closed without a record', async () => {
  write('flows.jsonl', read('flows.jsonl').split('\n')[0])
  write('new-client.jsonl', read('flows.jsonl'))
  addRule(`{${fromFinance}, ports: [{port: 9187}]}`)
  commit()
  await startTrial('-n', 'desk')
  rmSync(path('r/head/more.yaml'))
  expect((await judgeOnTrial()).status).toBe('unknown')
})

test('a declared call needs no rule yet, but only on the trial of its own workload', async () => {
  write('r/head/new.yaml', caller)
  await startTrial('desk/deployment/wiki', '--from', path('r/head/new.yaml'))
  expect(await judgeOnTrial()).toMatchObject({ status: 'ready', findings: [{ code: 'review.needs-trial' }] })
  await startTrial('-n', 'desk')
  expect((await judgeOnTrial()).titles).toEqual(['denied desk/wiki → desk/db:5432'])
})
