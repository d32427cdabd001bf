/** The access files of the generated company are the whole source of its policies, on each platform. */

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { companyOf } from '../../bench/company/company'
import { writeCompany } from '../../bench/company/company-files'
import { parseReview, proposalOf } from '../simulation/review-output'
import { deletePolicies, parseTree } from '../support/policy-tree'
import { readTree } from '../support/read-tree'
import { runWords } from '../support/run-words'

const scratch = mkdtempSync(join(tmpdir(), 'portolan-compiled-company-'))
afterAll(() => rmSync(scratch, { recursive: true }))

describe.each(['calico', 'cilium', 'eks', 'gke'] as const)('the company on %s, after every proposal', (platform) => {
  const directory = join(scratch, platform, 'policies')
  const textFiles = () => Object.entries(readTree(directory)).filter(([path]) => path.endsWith('.txt'))

  beforeAll(async () => {
    const { objects, flows } = writeCompany(companyOf(1, platform), join(scratch, platform))
    const command = ['policy', 'review', directory, '-A', '--start', 'all', '--from', objects, '--flows', flows]
    const review = async (words: readonly string[]) => {
      const { out, err } = await runWords([...command, '-o', 'json', ...words])
      expect(out, err).not.toBe('')
      return parseReview(out)
    }
    let last = await review([])
    for (let round = 0; round < 2 && last.status !== 'ready'; round++)
      last = await review(last.questions.flatMap((question) => proposalOf(question)?.args ?? []))
    expect(last.status).toBe('ready')
  })

  test('has a median line of at most 90 characters', () => {
    const lengths = textFiles()
      .filter(([path]) => path.endsWith('portolan-access.txt'))
      .flatMap(([, text]) => text.match(/^(?:allow|wait|deny) .*/gm) ?? [])
      .map(({ length }) => length)
      .sort((first, second) => first - second)
    expect(lengths.length).toBeGreaterThan(400)
    expect(lengths[Math.floor(lengths.length / 2)]).toBeLessThanOrEqual(90)
  })

  test('gets its deleted policies back from policy compile, without objects', async () => {
    const [policies, lines] = [parseTree(directory), textFiles()]
    expect(Object.keys(policies).length).toBeGreaterThan(150)
    deletePolicies(directory)
    expect(parseTree(directory)).toEqual({})
    expect(await runWords(['policy', 'compile', directory])).toMatchObject({ code: 0, err: '' })
    expect(parseTree(directory)).toEqual(policies)
    expect(textFiles()).toEqual(lines)
  })
})
