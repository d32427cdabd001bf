/**
 * Runs each `sh` block in the docs and compares its output with the following `text` block. The commands in the text of the
 * runbook are run too, with placeholders filled in. PORTOLAN_UPDATE_CASES=1 rewrites the blocks, unless a verdict changes.
 */

import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { findingCodes } from '../../src/cli/finding-codes'
import { runWords as run } from '../support/run-words'
import { blockPattern, pageWithChart, playPage, root } from './play-page'

const pages = ['README.md', ...['docs', 'runbooks'].flatMap(pagesIn)]
const blockCount = (page: string): number => [...readFileSync(join(root, page), 'utf8').matchAll(blockPattern)].length

function pagesIn(directory: string): readonly string[] {
  return readdirSync(join(root, directory)).flatMap((name) => (name.endsWith('.md') ? `${directory}/${name}` : []))
}

/** A page runs dozens of commands, which can take over 30 seconds on a busy machine. */
const pageTimeoutMs = 90_000

test.each(pages.filter((page) => page !== pageWithChart && blockCount(page) > 0))(
  'the examples in %s match the output of their commands',
  { timeout: pageTimeoutMs },
  async (page) => {
    const text = readFileSync(join(root, page), 'utf8')
    const played = await playPage(text)
    if (process.env.PORTOLAN_UPDATE_CASES !== '1') return expect(played).toBe(text)
    if (process.env.PORTOLAN_ACCEPT_VERDICTS !== '1')
      expect(changedVerdicts(text, played), 'check the prose, then set PORTOLAN_ACCEPT_VERDICTS=1').toEqual([])
    writeFileSync(join(root, page), played)
  },
)

const verdictPattern =
  /^(?:READY|NOT READY|OK|FAIL|FAILED|UNKNOWN|ALLOWED|DENIED|DROPPED|REJECTED|RESOLVED|FORWARDED|NOT FOUND)\b|^\(exit code \d\)/gm

/**
 * Returns the examples whose first verdict or exit status changed, because the prose around them may now be wrong. An
 * example with empty output is new and is skipped.
 */
function changedVerdicts(before: string, after: string): readonly string[] {
  const verdictOf = (output = ''): string => {
    const found = output.match(verdictPattern) ?? []
    return [
      ...found.filter((one) => !one.startsWith('(')).slice(0, 1),
      ...found.filter((one) => one.startsWith('(')),
    ].join(' ')
  }
  const next = [...after.matchAll(blockPattern)]
  return [...before.matchAll(blockPattern)].flatMap(([, command, output], index) => {
    const [was, is] = [verdictOf(output), verdictOf(next[index]?.[2])]
    return output === '' || was === is ? [] : `${command?.trim()}: was "${was}", is "${is}"`
  })
}

test('regenerating a page notices a changed verdict or exit status, but not a reworded reason', () => {
  const page = (output: string): string => `\`\`\`sh\nportolan path a b\n\`\`\`\n\n\`\`\`text\n${output}\`\`\`\n`
  const allowed = page('ALLOWED  no policy\n')
  expect(changedVerdicts(allowed, page('ALLOWED  no policy applies\n'))).toEqual([])
  expect(changedVerdicts(allowed, page('DROPPED  no endpoint\n'))).toHaveLength(1)
  expect(changedVerdicts(allowed, page('ALLOWED  no policy\n(exit code 3)\n'))).toHaveLength(1)
  expect(changedVerdicts(page(''), allowed)).toEqual([])
})

/** Sample values for the placeholders in running text. */
const placeholders: Readonly<Record<string, string>> = {
  'NS/NAME': 'shop/web',
  'NS/POD': 'shop/client',
  NAME: 'web',
  NODE: 'node-a',
  CIDR: '10.244.0.0/16',
  'IP:PORT': '10.96.0.20:80',
  IP: '10.244.1.30',
  'cluster.json': 'samples/outage/cluster.yaml',
  'NODE.save': 'samples/outage/node-a.save',
  'node-a.save': 'samples/outage/node-a.save',
  'node-b.save': 'samples/outage/node-b.save',
  'conntrack.txt': 'samples/outage/conntrack.txt',
}

/** Removes code blocks, because command output can mention other commands. */
function runningText(text: string): string {
  return text.replaceAll(/^```[\s\S]*?^```$/gm, '')
}

const inline = pages
  .filter((page) => page.startsWith('runbooks/'))
  .flatMap((page) =>
    [...runningText(readFileSync(join(root, page), 'utf8')).matchAll(/`portolan ([^`]+)`/g)].map(([, line]) => ({
      page,
      line: String(line),
    })),
  )

test('the docs contain inline commands to validate', () => {
  expect(inline.length).toBeGreaterThan(5)
})

test.each(inline)('the command in $page runs without a usage error: portolan $line', async ({ line }) => {
  const words = line.split(/\s+/).map((word) => placeholders[word] ?? word)
  const { err, code } = await run(words)
  expect(err).not.toContain('bug in Portolan')
  expect([0, 1, 3], err).toContain(code)
})

const known = new Set(Object.keys(findingCodes))

test('every finding code that a page names exists', () => {
  const named = [...pages, 'test/cases/explain/README.md'].flatMap((page) =>
    [
      ...readFileSync(join(root, page), 'utf8').matchAll(
        /`((?:explain|services|ruleset|endpointslices|dns)\.[a-z-]+)`/g,
      ),
    ].map(([, code]) => `${page} ${code}`),
  )
  expect(named.length).toBeGreaterThan(40)
  expect(named.filter((one) => !known.has(String(one.split(' ')[1])))).toEqual([])
})

const reports = [
  ...readFileSync(join(root, 'test/cases/explain/README.md'), 'utf8').matchAll(/^\| (\d+) \|(.*)\|$/gm),
].map(([, number, rest]) => {
  const cells = String(rest).split(' | ')
  const file = readdirSync(join(root, 'test/cases/explain')).find(
    (name) => Number.parseInt(name, 10) === Number(number),
  )
  const findings = String(cells[2])
  return { number: Number(number), findings, story: findings.startsWith('`') ? String(file).replace('.txt', '') : '–' }
})

test('every documented failure report has a golden case, or a reason why objects cannot show it', () => {
  expect(reports.map(({ number }) => number)).toEqual(Array.from({ length: 32 }, (_, at) => at + 1))
  const stories = readdirSync(join(root, 'test/cases/explain')).filter((name) => /^\d/.test(name))
  expect(reports.map(({ story }) => story).filter((story) => story !== '–')).toEqual(
    stories.map((name) => name.replace('.txt', '')).sort(),
  )
})

test.each(reports.filter(({ story }) => story !== '–'))(
  'failure report $number: $story has exactly the documented findings',
  (row) => {
    const text = readFileSync(join(root, `test/cases/explain/${row.story}.txt`), 'utf8')
    const shown = [...text.matchAll(/^ {4}(?:error|warning|info): .*\[([a-z.-]+)\]$/gm)].map(([, code]) => String(code))
    const listed = [...row.findings.matchAll(/`([^`]+)`/g)].map(([, code]) => String(code))
    expect([...new Set(shown)].sort()).toEqual(listed.sort())
  },
)
