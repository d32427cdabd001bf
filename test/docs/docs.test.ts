/** Checks the docs and the help against the code: findings, flags, commands and version. */

import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { expect, test } from 'vitest'
import { allCodes } from '#diagnosis/checks/all-rules'
import { itemMeanings } from '#policies/words/item-meanings'
import { loadAllCommands } from '../../src/cli/commands'
import { buildProgram } from '../../src/cli/run-portolan'
import { version } from '../../src/cli/version'
import { quietIo, runWords } from '../support/run-words'

const root = join(dirname(fileURLToPath(import.meta.url)), '../..')
const read = (path: string): string => readFileSync(join(root, path), 'utf8')

type Meaning = { readonly severity: string; readonly meaning: string; readonly fix: string }

async function allFindings(): Promise<ReadonlyMap<string, Meaning>> {
  const files = readdirSync(join(root, 'src'), { recursive: true, encoding: 'utf8' }).filter((name) =>
    /(^|[\\/]|(generate|review)-)findings\.ts$/.test(name),
  )
  const codes = new Map<string, Meaning>()
  for (const file of files) {
    const exported: Record<string, unknown> = await import(pathToFileURL(join(root, 'src', file)).href)
    const tables = Object.values(exported).filter(
      (value): value is Record<string, Meaning> => typeof value === 'object' && value !== null,
    )
    expect(tables, `${file} exports one table of codes`).toHaveLength(1)
    for (const [code, meaning] of Object.entries(tables[0] ?? {})) {
      expect(codes.has(code), `${code} is in two tables`).toBe(false)
      codes.set(code, meaning)
    }
  }
  return new Map([...codes, ...Object.entries(allCodes)])
}

test('every finding has a cause and a fix, each a complete sentence', async () => {
  for (const [code, { meaning, fix }] of await allFindings()) {
    expect(meaning, code).toMatch(/\.$/)
    expect(fix, code).toMatch(/^[A-Z].*\.$/)
  }
})

test('help prints every code of a finding or an item, and no other', async () => {
  const listed = (await runWords(['help', 'codes'])).out.trim().split('\n')
  expect(listed.map((line) => line.split('\t')[0])).toEqual([
    ...[...(await allFindings()).keys()].sort(),
    ...Object.keys(itemMeanings),
  ])
})

test('help explains the code of an item, and still takes a command with a hyphen', async () => {
  expect((await runWords(['help', 'line-uncompiled'])).out).toMatch(/an item of policy review\nMeaning +The change/)
  expect((await runWords(['help', 'resolv-conf'])).out).toContain('Usage:')
})

test('only the changelog and the upgrade notes name an earlier release', () => {
  const pages = [
    'README.md',
    ...readdirSync(join(root, 'docs')).flatMap((name) => (name.endsWith('.md') ? `docs/${name}` : [])),
  ]
  const minor = Number(version.split('.')[1])
  const named = pages.flatMap((page) =>
    [...read(page).matchAll(/\b(?:[Rr]eleases?|Portolan|before|up to) 0\.(\d+)\b/g)].flatMap(([text, own]) =>
      Number(own) < minor ? `${page}: ${text}` : [],
    ),
  )
  expect(named).toEqual([])
})

test('every defined finding code is used somewhere in the source', async () => {
  const codes = await allFindings()
  const sources = readdirSync(join(root, 'src'), { recursive: true, encoding: 'utf8' })
    .filter(
      (name) =>
        name.endsWith('.ts') && !name.endsWith('.test.ts') && !/(^|[\\/]|(generate|review)-)findings\.ts$/.test(name),
    )
    .map((name) => read(join('src', name)))
    .join('\n')
  expect([...codes.keys()].filter((code) => !sources.includes(`'${code}'`))).toEqual([])
})

test('the version matches package.json', () => {
  expect(version).toBe(JSON.parse(read('package.json')).version)
})

/** test/broker/pages.test.ts runs the broker commands, and test/kernel/agent/agent-commands.test.ts runs the node commands. */
const brokerCommand = /^(broker|flows|who|status|agent)\b| --broker\b/

const quickstartCommands = [...read('docs/install.md').matchAll(/^(?:npx )?portolan (.+?)(?:\s+#.*)?$/gm)]
  .map(([, line]) => String(line))
  .filter((line) => !brokerCommand.test(line))

test('the quickstart has commands to run', () => {
  expect(quickstartCommands.length).toBeGreaterThan(4)
})

test.each(quickstartCommands)('the quickstart command "portolan %s" runs and prints a result', async (line) => {
  const { out, err, code } = await runWords(line.split(/\s+/))
  expect(err.includes('bug in Portolan'), err).toBe(false)
  expect(code, err).toBeLessThan(2)
  expect(out.length).toBeGreaterThan(50)
})

test('every file that README, ARCHITECTURE and CONTRIBUTING name exists', () => {
  const lost = ['README.md', 'ARCHITECTURE.md', 'CONTRIBUTING.md'].flatMap((page) =>
    [...read(page).matchAll(/\]\(([^)#:]+)\)|`((?:src|test|docs|samples|bench|scripts)\/[\w./-]+)`/g)]
      .map(([, link, path]) => String(link ?? path))
      .filter((path) => !existsSync(join(root, path)))
      .map((path) => `${page} names ${path}`),
  )
  expect(lost).toEqual([])
})

test('npm scripts that the pages name are in package.json', () => {
  const scripts = JSON.parse(read('package.json')).scripts as Record<string, string>
  const named = ['README.md', 'CONTRIBUTING.md'].flatMap((page) =>
    [...read(page).matchAll(/npm run ([\w:-]+)/g)].map(([, name]) => String(name)),
  )
  expect(named.filter((name) => scripts[name] === undefined)).toEqual([])
})

test('each command and each option has a sentence in --help', async () => {
  const program = buildProgram(await loadAllCommands(), quietIo, () => {})
  const all = program.commands.flatMap((command) => [command, ...command.commands])
  const silent = all.flatMap((command) => [
    ...(command.description() === '' ? [command.name()] : []),
    ...command.options
      .filter((option) => option.description === '')
      .map((option) => `${command.name()} ${option.flags}`),
  ])
  expect(silent).toEqual([])
})
