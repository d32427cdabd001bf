/** What a write parses of the namespaces that have no end of its connection. Only the head of a document says which namespace it is in. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { ofOthers, parsesOfOthers, writeClosedCluster, writes } from '../support/count-parses'

const top = mkdtempSync(join(tmpdir(), 'portolan-parsed-'))
beforeAll(() => writeClosedCluster(top))
afterAll(() => rmSync(top, { recursive: true }))

const { policies, workloads } = ofOthers

describe.for(writes)('policy %s', (words) => {
  test('parses the head of each policy once, and none of its rules', async () => {
    expect(await parsesOfOthers(top, 'bare', words)).toEqual({ files: policies, rules: 0, policies: 0, workloads: 0 })
  })

  test('with --from, parses none of their rules either', async () => {
    const parses = await parsesOfOthers(top, 'bare', [...words, '--from', join(top, 'closed', 'apps')])
    expect(parses).toMatchObject({ rules: 0, policies: 0 })
  })

  test('beside manifests, parses no rule and no field of a workload', async () => {
    expect(await parsesOfOthers(top, 'mono', words)).toEqual({
      files: policies + workloads,
      rules: 0,
      policies: 0,
      workloads: 0,
    })
  })
})
