/** The order of the test files. In a new checkout, vitest knows no durations, and would start a short file of long tests last. */
import { BaseSequencer } from 'vitest/node'

const longestTests = [
  'test/review/address-sequences.property.test.ts',
  'test/review/sequences.property.test.ts',
  'test/review/long-simulation.property.test.ts',
  'test/review/short-sequences.property.test.ts',
  'test/review/simulation.property.test.ts',
  'src/diagnosis/verdict/one-answer.property.test.ts',
  'src/policies/generate/next-release.property.test.ts',
  'test/check/recorded-plugins.test.ts',
  'test/review/commands-agree.property.test.ts',
  'test/review/reach-agrees.property.test.ts',
  'test/review/review-history.property.test.ts',
  'test/review/review-merges.property.test.ts',
  'test/review/review.property.test.ts',
  'test/check/entrances-agree.test.ts',
  'test/review/review-company.test.ts',
]

export class LongestFirst extends BaseSequencer {
  async sort(files) {
    const longest = longestTests.flatMap((path) => files.filter(({ moduleId }) => moduleId.endsWith(path)))
    return [...longest, ...(await super.sort(files.filter((file) => !longest.includes(file))))]
  }
}
