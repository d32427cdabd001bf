/** The library returns the JSON that the CLI prints, for the commands of the golden tests. */
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { expect, onTestFinished, test } from 'vitest'
import { analyze } from '#query/library'
import { parseStory, storyPaths } from '../golden-cases/golden-case'
import { runWords } from '../support/run-words'

const strings =
  'source to port proto node pod type libc focus semantics cilium datapath slices backend conntrack'.split(' ')
const options = {
  ...Object.fromEntries(strings.map((name) => [name, { type: 'string' as const }])),
  ...Object.fromEntries(
    ['all', 'reply', 'services', 'ipv6', 'exposure'].map((name) => [name, { type: 'boolean' as const }]),
  ),
  namespace: { type: 'string', short: 'n' },
  output: { type: 'string', short: 'o' },
  from: { type: 'string', short: 'f', multiple: true },
  ruleset: { type: 'string', short: 'r', multiple: true },
  policies: { type: 'string', multiple: true },
  flows: { type: 'string', multiple: true },
} as const

function texts(paths: readonly string[] = []) {
  return paths
    .flatMap((path) =>
      statSync(path).isDirectory()
        ? readdirSync(path)
            .sort()
            .map((name) => join(path, name))
        : [path],
    )
    .map((name) => ({ name, text: readFileSync(name, 'utf8') }))
}

/** Undefined for a command line with flags that this test does not translate. */
function parse(args: string[]) {
  try {
    return parseArgs({ args, options, allowPositionals: true })
  } catch {
    return undefined
  }
}

function callLibrary({
  values,
  positionals: [command, first, second],
}: NonNullable<ReturnType<typeof parse>>): unknown {
  const { from = [], policies = [], ruleset, flows, ...rest } = values
  const flags: Record<string, unknown> = rest
  const manifests = texts([...from, ...policies])
  const rulesets = texts(ruleset).map((one) => ({
    ...one,
    node: command === 'trace' ? undefined : ((flags.node as string) ?? /(node-[a-z])\.[^/]*$/.exec(one.name)?.[1]),
  }))
  const analysis = analyze({ ...rest, ...(manifests.length > 0 && { manifests }), rulesets })
  const request = (more: object = {}) => ({ ...flags, protocol: flags.proto, flows: texts(flows), ...more }) as never
  switch (command === 'policy' ? first : command) {
    case 'eval':
      return analysis.evaluate(request())
    case 'matrix':
      return analysis.matrix(request())
    case 'lint':
      return analysis.lint()
    case 'audit':
      return analysis.audit(request())
    case 'path':
      return analysis.path(request({ source: first, to: second }))
    case 'trace':
      return flags.all ? analysis.traceAll(request()) : analysis.trace(request())
    case 'dns':
      return analysis.dns(request({ name: first }))
    case 'explain':
      return analysis.explain(
        request({ service: first, conntrack: flags.conntrack && texts([String(flags.conntrack)])[0] }),
      )
    default:
      return analysis
        .generate(request({ kind: first, workload: second }))
        .policies.map(({ text }) => text)
        .join('---\n')
  }
}

test('the library and the CLI give identical results for the golden tests', { timeout: 180_000 }, async () => {
  const directory = mkdtempSync(join(tmpdir(), 'portolan-library-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const compared: string[] = []
  for (const { kind, name, body } of storyPaths().flatMap((path) => parseStory(path).sections)) {
    if (kind === 'file') {
      writeFileSync(join(directory, name), body)
      continue
    }
    const [line = '', saved] = name.replaceAll('CASE/', `${directory}/`).split(' > ')
    if (saved !== undefined) writeFileSync(saved, (await runWords(line.split(' ').slice(1))).out)
    const query = /^portolan (policy (?:eval|matrix|lint|audit)|path|trace|dns|explain|generate) /.exec(line)?.[1]
    const words = line
      .replace(/ (?:-o|--output) \S+/, '')
      .split(' ')
      .slice(1)
    const parsed = parse(words)
    if (query === undefined || parsed === undefined || parsed.values.ruleset?.every(existsSync) === false) continue
    const { out } = await runWords(query === 'generate' ? words : [...words, '-o', 'json'])
    // The methods for one Service or one packet throw for an absent target, as they always have.
    if (out === '' || (/^(explain|path)$/.test(query) && !/^ {2}"service":|"request":/m.test(out))) continue
    const result = callLibrary(parsed)
    // The method for one Service also returns the tables of `-o wide`.
    const comparable = query === 'explain' ? { ...result, layers: undefined } : result
    expect(comparable, name).toEqual(query === 'generate' ? out : JSON.parse(out))
    compared.push(query)
  }
  expect(new Set(compared).size).toBe(9)
  expect(compared.length).toBeGreaterThan(100)
})

test('path rejects a missing --ruleset file, and warns about an option that has no effect', async () => {
  const words = ['path', 'business/a', 'business/b:8080', '--from', 'samples/cilium']
  expect(await runWords([...words, '--ruleset', '/nonexistent'])).toMatchObject({ code: 2, out: '' })
  expect((await runWords([...words, '--masquerade-all'])).err).toContain('--masquerade-all has no effect')
})

test('path and policy eval both deny a connection that a Cilium policy denies', async () => {
  for (const line of ['path business/c business/b:8080', 'policy eval --source business/c --to business/b:8080']) {
    expect((await runWords([...line.split(' '), '--from', 'samples/cilium'])).code).toBe(1)
  }
})

test('the library gives the same endpoints, rules, maps and resolv.conf as the CLI', async () => {
  const print = async (line: string): Promise<string> => (await runWords(line.split(' '))).out
  const shop = analyze({ manifests: texts(['samples/shop']), slices: 'computed' })
  const from = '-f samples/shop --slices computed'
  expect(shop.endpoints({ services: ['shop/web'] })).toEqual(
    JSON.parse(await print(`endpoints shop/web ${from} -o json`)),
  )
  expect(shop.iptables({ node: 'node-a' }).text).toBe(await print(`iptables --node node-a ${from}`))
  expect(shop.nftables({ node: 'node-a' }).text).toBe(await print(`nftables --node node-a ${from}`))
  expect(shop.resolvConf({ namespace: 'shop' })).toEqual(
    JSON.parse(await print('resolv-conf -n shop -f samples/shop -o json')),
  )

  const cilium = analyze({ manifests: texts(['samples/cilium']) })
  const maps = 'maps --node node-a -f samples/cilium'
  expect(cilium.maps({ node: 'node-a' })).toEqual(JSON.parse(await print(`${maps} -o json`)))
  const text = await print(maps.replace('maps', 'maps ipcache'))
  expect(cilium.mapsDiff({ node: 'node-a', dumps: [{ name: 'ipcache.txt', text }] })).toEqual([])
  const edited = [{ name: 'ipcache.txt', text: text.replace(/^10\.244\.1\.10\/32.*\n/m, '') }]
  expect(cilium.mapsDiff({ node: 'node-a', dumps: edited })).toMatchObject([{ severity: 'error' }])
})
