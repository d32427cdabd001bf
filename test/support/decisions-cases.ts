/** Reviews the namespace `shop` of test/review-files/decisions/sets, in which `hot` and `cold` have `role=search`. */
import { existsSync, readdirSync } from 'node:fs'
import { copyOfCase } from './review-copy'

/** The ids of the items that the records give. */
export const ids = {
  rangeOfHot: '00df69ed',
  rangeOfCold: '3983c3ec',
  smallBlock: '3fd2a24b',
  largeBlock: 'e4c8d4bf',
  addressInLargeBlock: 'bfefac6f',
  publicClientsOfHot: 'f24909f2',
  hotToDatabase: 'b1aaefc1',
}

/** Returns a copy of the case. Its reviews read `base.jsonl` and the named record. */
export function decisionsCase(record: string) {
  const copy = copyOfCase('sets')
  const objects = ['--from', copy.path('objects.yaml')]
  const flows = ['base', record].flatMap((name) => ['--flows', copy.path(`${name}.jsonl`)])
  return {
    ...copy,
    review: (...words: string[]) => copy.review('./policies -n shop', ...objects, ...flows, ...words),
    /** Returns the text of a review, as a user reads it. */
    reviewAsText: (...words: string[]) => copy.run('policy review ./policies -n shop', ...objects, ...flows, ...words),
    async can(client: string, server: string): Promise<boolean> {
      const { code, err } = await copy.run('policy eval', client, server, ...objects, '--from', copy.path('policies'))
      if (code > 1) throw new Error(err)
      return code === 0
    },
    /** The texts of all files in the directory of the policies, by their names. */
    files: (): Record<string, string> =>
      Object.fromEntries(
        (existsSync(copy.path('policies')) ? readdirSync(copy.path('policies')) : []).map((file) => [
          file,
          copy.read(`policies/${file}`),
        ]),
      ),
  }
}
