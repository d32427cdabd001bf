/** The JSON Schema of the review is that of today's types, and keeps everything that a release has promised. */
import { execFile } from 'node:child_process'
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { isDeepStrictEqual, promisify } from 'node:util'
import { describe, expect, test } from 'vitest'
import { rejectInvalidReview, reviewSchema } from '../support/review-schema'
import { findSchemaBreaks } from './find-schema-breaks'

test('the schema is that of the types', async () => {
  const { stdout } = await promisify(execFile)(process.execPath, ['--import=tsx', 'scripts/generate-review-schema.ts'])
  const advice =
    'schemas/review.schema.json is out of date. Run this, also after a merge conflict there: npm run schema'
  expect(isDeepStrictEqual(JSON.parse(stdout), reviewSchema), advice).toBe(true)
})

test('an invalid output is rejected with the command that updates the schema', () => {
  expect(() => rejectInvalidReview({ namespaces: 3 })).toThrow(/not a ClusterOutput.*npm run schema/)
})

const releasedSchemas = readdirSync('test/recordings')
  .map((version) => `test/recordings/${version}/review.schema.json`)
  .filter((path) => existsSync(path))

/** The fields and values of the last release that have changed on purpose. */
const announcedBreaks = [
  ...['decisions is gone', 'isRoutine', 'isUsual is gone', 'isBlocked', 'isBaseline', 'internetId'],
  ...['isExpected is gone', 'isOnTrial is gone', 'family-possible', 'isFamily', 'forwardedBy'],
  ...['workload-replaced', 'replace-workload', 'keep-workloads-apart', 'replacements', 'newExceptions'],
  'new-pod-against-guarantee',
]

test.each(announcedBreaks)('the upgrade notes have the break "%s"', (text) => {
  expect(readFileSync('UPGRADING.md', 'utf8')).toContain(`\`${text.split(' ')[0]}\``)
})

describe.each(releasedSchemas)('%s', (path) => {
  test.each(['NamespaceOutput', 'ClusterOutput', 'ChangeOutput'])('%s keeps its fields, types and values', (name) => {
    const breaks = findSchemaBreaks(JSON.parse(readFileSync(path, 'utf8')), reviewSchema, name)
    const unannounced = breaks.filter((text) => !announcedBreaks.some((name) => new RegExp(`\\b${name}\\b`).test(text)))
    expect(unannounced, 'A break needs an upgrade step, and an entry in announcedBreaks').toEqual([])
  })
})

describe('the comparison with a released schema', () => {
  const breaksAfter = (edit: (definitions) => unknown) => {
    // A break is reported at the first place of its type, and `clusters` repeats the others.
    const released = structuredClone(reviewSchema)
    delete released.$defs.ChangeOutput.properties.clusters
    const edited = structuredClone(reviewSchema)
    edit(edited.$defs)
    return findSchemaBreaks(released, edited, 'ChangeOutput')
  }

  test.each([
    ['.summary.accepted[].subjects is gone', ({ AcceptedRisk }) => delete AcceptedRisk.properties.subjects],
    ['.written can be absent', ({ ChangeOutput }) => ChangeOutput.required.splice(0)],
    [
      '.written[] was string, and is number',
      ({ ChangeOutput }) => Object.assign(ChangeOutput.properties.written.items, { type: 'number' }),
    ],
    ['.status has lost the value ready', ({ ReviewStatus }) => ReviewStatus.enum.splice(0)],
    [
      '.items[].facts[0]{access-lost-unrecorded}.gaps is gone',
      ({ AccessLostUnrecorded }) => delete AccessLostUnrecorded.properties.gaps,
    ],
    [
      '.items[].facts[0]{access-lost-unrecorded} is gone',
      ({ AccessLostUnrecorded }) => AccessLostUnrecorded.properties.kind.enum.fill('renamed'),
    ],
  ])('reports that %s', (line, edit) => {
    expect(breaksAfter(edit)).toContain(line)
  })

  test('allows a new field, value and kind', () => {
    const breaks = breaksAfter(({ ChangeOutput, ReviewStatus, AccessLostUnrecorded }) => {
      ChangeOutput.properties.added = { type: 'string' }
      ChangeOutput.required.push('added')
      ReviewStatus.enum.push('added')
      AccessLostUnrecorded.properties.kind.enum.push('added')
    })
    expect(breaks).toEqual([])
  })
})
