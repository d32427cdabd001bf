import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { createInputMemory, type InputMemory } from '#sources/input-memory'
import { callTool } from './call-tool'
import { tools } from './tools'

const directory = mkdtempSync(join(tmpdir(), 'portolan-mcp-'))
afterAll(() => rmSync(directory, { recursive: true }))

const flags = { from: ['samples/shop', directory] }

async function explain(memory: InputMemory): Promise<string> {
  if (tools.explain === undefined) throw new Error('there is no tool explain')
  return (await callTool(tools.explain, { source: 'shop/client', target: 'shop/web' }, flags, memory)).text
}

function writePolicy(ingress: readonly object[]): void {
  const metadata = { namespace: 'shop', name: 'own' }
  const policy = {
    apiVersion: 'networking.k8s.io/v1',
    kind: 'NetworkPolicy',
    metadata,
    spec: { podSelector: {}, ingress },
  }
  writeFileSync(join(directory, 'policy.yaml'), JSON.stringify(policy))
}

test('a second question about unchanged files uses the analysis of the first', async () => {
  writePolicy([{}])
  const memory = createInputMemory()
  const contexts = new Set<unknown>()
  const createContext: InputMemory['createContext'] = (...args) => {
    const context = memory.createContext(...args)
    contexts.add(context)
    return context
  }
  expect(await explain({ ...memory, createContext })).toBe(await explain({ ...memory, createContext }))
  expect(contexts.size).toBe(1)
})

test('a second question sees a changed policy', async () => {
  const memory = createInputMemory()
  writePolicy([{}])
  const open = await explain(memory)
  writePolicy([])
  const closed = await explain(memory)
  expect(closed).not.toBe(open)
  expect(closed).toBe(await explain(createInputMemory()))
})
