/** What a write parses of the namespaces that have no end of its connection. Only the text of a file says which namespace it is in. */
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
  test('parses the text of each policy once, and none of its rules', async () => {
    expect(await parsesOfOthers(top, 'bare', words)).toEqual({ files: policies, policies: 0, workloads: 0 })
  })

  test('beside manifests, parses each policy and each workload once', async () => {
    expect(await parsesOfOthers(top, 'mono', words)).toEqual({ files: policies + workloads, policies, workloads })
  })
})
