/** The report of `-o md`, as an auditor reads it. */
import { cpSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { caseFile, closedCluster, withFiles } from '../support/enforcement-cases'

/** Returns the report without the escapes of Markdown. */
async function reportOf({ print }: ReturnType<typeof closedCluster>, ...words: string[]): Promise<string> {
  return (await print('-o', 'md', ...words)).out.replaceAll(/[\\`]/g, '').replaceAll('&gt;', '>')
}

test('it starts with each guarantee, its exceptions and its state, and says what it does not prove', async () => {
  const report = await reportOf(closedCluster(), '--deny', 'shop/* -> data/*', '--except', 'shop/* -> data/pg:5432')
  expect(/^#### (.*)/m.exec(report)?.[1]).toBe('Guarantees and their evidence')
  expect(report).toContain('| never shop/* -> data/* | shop/* -> data/pg:5432 |')
  expect(report).toMatch(
    /never sandbox.* \| none \| enforced \| .*Calico enforces NetworkPolicy; no recorded attempt confirms it/,
  )
  expect(report).toContain('What this report does not prove')
})

test('a breach is evidence against its guarantee, and is still named after its acceptance', async () => {
  const [cluster, night] = [closedCluster(), withFiles('one-night.jsonl')]
  expect(await reportOf(cluster, ...night)).toMatch(/\| refuted \| .*sandbox\/export-0 made 2,000 connections/)
  const { id } = (await cluster.review(...night)).items.find(({ code }) => code === 'record-contradicts')
  expect(await reportOf(cluster, ...night, '--allow', id)).toMatch(
    /\| enforced \| .*50 attempts were blocked.*breached on 2026-12-31/,
  )
})

test('the table has used access with its last day, and unused access with its reason and date', async () => {
  const report = await reportOf(closedCluster(), '--allow', 'shop/orders -> internet:8443', '--reason', 'failover')
  expect(report).toMatch(/\| shop\/orders \| data\/pg:5432 \| [1-9].* \| 2026-12-31 \|/)
  expect(report).toMatch(
    /\| shop\/orders \| the internet:8443 \| 0 \|.* failover \| \d{4}-\d\d-\d\d \| not in the record \|/,
  )
})

test('access from a handwritten rule names its policy', async () => {
  const cluster = closedCluster()
  cpSync(caseFile('open-egress.yaml'), join(cluster.root, 'shop/open.yaml'))
  expect(await reportOf(cluster)).toMatch(
    /\| shop\/orders \| the internet, every port \|.*admitted by NetworkPolicy shop\//,
  )
})
