/** The official MCP client, connected to a built `portolan mcp`. */
import { existsSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Client } from '@modelcontextprotocol/client'
import { StdioClientTransport } from '@modelcontextprotocol/client/stdio'
import { expect, onTestFinished } from 'vitest'

export const generations = ['legacy', 'modern'] as const

type Generation = (typeof generations)[number]
type Place = { readonly cwd?: string; readonly env?: Record<string, string> }

export async function connect(command: string, flags: readonly string[], era: Generation = 'modern', place?: Place) {
  const client = new Client(
    { name: 'test', version: '1' },
    era === 'modern' ? { versionNegotiation: { mode: 'auto' } } : {},
  )
  const env = { KUBECONFIG: '/dev/null', ...place?.env }
  await client.connect(new StdioClientTransport({ command, args: ['mcp', ...flags], ...place, env }))
  onTestFinished(() => client.close())
  expect(client.getProtocolEra()).toBe(era)
  async function call(name: string, input: Record<string, unknown>) {
    const { content, isError } = await client.callTool({ name, arguments: input })
    const text = content.map((part) => (part.type === 'text' ? part.text : '')).join('')
    expect(Buffer.byteLength(text)).toBeLessThanOrEqual(8000)
    return { text, isError }
  }
  return { client, call }
}

/** `broker` is the URL of `portolan demo`. */
export async function callEveryTool(command: string, broker: string, era: Generation, place?: Place): Promise<void> {
  const policies = join(tmpdir(), `portolan-unwritten-${process.pid}`)
  const { client, call } = await connect(command, ['--broker', broker, '--policies', policies], era, place)
  const calls = {
    explain: [{ target: 'dial tcp 10.96.0.80:80: connect: connection refused' }, /^FAIL .*analytics\/report/m],
    check: [{}, /^FAIL /m],
    connections: [{ namespace: 'shop', since: '1h' }, /^Largest by bytes/m],
    // Flows start anew on each UTC day, so the first row depends on the time of day.
    flows: [
      { target: 'shop/db' },
      /^LAST SEEN .*\n(.+\n)*\S+ +analytics\/report\S+ +shop\/db-0 +5432\/TCP +UNANSWERED /m,
    ],
    who: [{ ip: '10.244.1.31' }, /^ {2}pod +analytics\/report/m],
    policy_review: [{ namespace: 'shop' }, /^NOT READY /m],
  } as const
  const { tools } = await client.listTools()
  expect(tools.map(({ name, annotations }) => [name, annotations?.readOnlyHint])).toEqual(
    Object.keys(calls).map((name) => [name, true]),
  )
  for (const [name, [input, expected]] of Object.entries(calls)) {
    const { text, isError } = await call(name, input)
    expect(text).toMatch(expected)
    expect(text).toMatch(/^Input: broker http:.*\nNext call: [^\n]+$/s)
    expect(isError).toBe(false)
  }
  expect(existsSync(policies)).toBe(false)
}
