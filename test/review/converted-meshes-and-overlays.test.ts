/** The meshes and overlays that 0.12.0 closed keep their meaning in format 3. test/recordings/0.12.0/README.md lists their decisions. */

import { cpSync, existsSync, mkdirSync } from 'node:fs'
import { beforeEach, describe, expect, test, vi } from 'vitest'
import { inputs } from '../simulation/session'
import type { World } from '../simulation/world'
import {
  annotation,
  idsIn,
  meaningOf,
  newGuarantee,
  recordings,
  releasedReviews,
  withoutCopiedLine,
  withoutUnsparedPatterns,
} from '../support/converted-meaning'
import { recordShop } from '../support/made-up-shop'
import { deletePolicies, parseTree } from '../support/policy-tree'
import { readTree } from '../support/read-tree'
import { releasedShop, releasedShopIn } from '../support/released-shop'
import { expandLines } from '../support/stored-lines'
import { variants } from '../support/variants'

// A wait expires by the clock.
beforeEach(() => {
  vi.setSystemTime('2027-01-12T12:00:00Z')
  return () => vi.useRealTimers()
})

const objects = ['--from', './objects.json']
const succeeded = { code: 0, err: '' }

/** Copies the recordings of meshes and overlays into a Git repository, and declares each cluster. Returns a function that opens one cluster's directory. */
function openRecordings(world: World) {
  const { session } = recordShop(world)
  mkdirSync(session.path('repo/.git'), { recursive: true })
  return (name: string) => {
    const [recording] = name.split('/')
    const isNew = !existsSync(session.path(`repo/${recording}`))
    cpSync(`${recordings}/${recording}`, session.path(`repo/${recording}`), { recursive: true, force: false })
    for (const [cluster] of isNew ? [...meshes, ...overlays].filter(([one]) => one.startsWith(recording)) : []) {
      const include = recording === 'overlays' ? 'include ../base\n' : ''
      session.write(`repo/${cluster}/portolan-cluster.txt`, `format 1\nowner ${cluster}\n${include}`)
    }
    const path = session.path(`repo/${name}`)
    const accessFiles = () => Object.entries(readTree(path)).filter(([file]) => file.endsWith('portolan-access.txt'))
    return {
      path,
      write: (file: string, text: string) => session.write(`repo/${name}/${file}`, text),
      files: () => readTree(path),
      policies: () => parseTree(path),
      formats: () => [...new Set(accessFiles().map(([, text]) => /^format \d+$/m.exec(text)?.[0]))],
      /** The verb and the id of each line, by file. */
      ids: () =>
        Object.fromEntries(accessFiles().map(([file, text]) => [file, new Set(expandLines(text).match(/^\w+ \w+/gm))])),
      compile: (...words: string[]) => session.run('policy', 'compile', path, ...words),
      print: () => session.run('policy', 'print', path),
      async review(...words: string[]) {
        const { code, out, err } = await session.run('policy', 'review', path, '-A', ...inputs, '-o', 'json', ...words)
        expect(code, err).toBe(0)
        const result = JSON.parse(out)
        return { ...result, items: result.namespaces.flatMap(({ items }) => items ?? []) }
      },
    }
  }
}

/** Under a kustomization, a new policy has an expression for each label, which `commonLabels` cannot change. */
const withPlainSelectors = (policies: object): object =>
  JSON.parse(JSON.stringify(policies), (key, value) => {
    const expressions = key === 'podSelector' ? value.matchExpressions : undefined
    if (!expressions?.every(({ operator, values }) => operator === 'In' && values.length === 1)) return value
    return {
      matchLabels: { ...value.matchLabels, ...Object.fromEntries(expressions.map((one) => [one.key, one.values[0]])) },
    }
  })

const meshes = (['sidecar', 'waypoint', 'linkerd'] as const).map(
  (kind) => [`meshes/${kind}`, releasedShopIn(kind)] as const,
)
const overlays = ['staging', 'production'].map((name) => [`overlays/${name}`, releasedShop] as const)

describe.each(variants(2, [meshes[0], overlays[0], ...meshes.slice(1), overlays[1]]))('%s', (name, world) => {
  const open = () => openRecordings(world)(name)

  test('has the status, the waits and the denials of 0.12.0, and a plain review writes nothing', async () => {
    const { review, files } = open()
    const before = files()
    const { status, waiting, denials } = releasedReviews[name]
    expect(meaningOf(await review())).toMatchObject({ status, waiting, denials, items: idsIn(releasedReviews[name]) })
    expect(files()).toEqual(before)
  })

  test.each([
    ['with', objects],
    ['without', []],
  ])('keeps its policies, ids and waits when policy compile converts it %s objects', async (_title, words) => {
    const { review, compile, policies, ids, formats } = open()
    const before = [policies(), ids(), meaningOf(await review())]
    expect(JSON.stringify(policies())).toContain(annotation)
    expect(await compile(...words)).toMatchObject({ code: 0 })
    expect(formats()).toEqual(['format 3'])
    expect([policies(), ids(), meaningOf(await review())]).toEqual(before)
    expect(await compile('--check')).toMatchObject(succeeded)
  })

  test('keeps its policies, ids and waits when a review converts it', async () => {
    const { review, compile, policies, ids, formats } = open()
    const before = [withoutUnsparedPatterns(policies()), ids(), meaningOf(await review())]
    const after = meaningOf(await review('--never', newGuarantee))
    expect(formats()).toContain('format 3')
    expect([withoutCopiedLine(policies(), `deny ${newGuarantee}`), ids(), after]).toEqual(before)
    expect(await compile('--check')).toMatchObject({ code: 0 })
  })

  test('gets its deleted policies back from the converted lines, without objects', async () => {
    const { compile, policies, path, write } = open()
    // A kustomization lists its files in the order in which they were written.
    const state = () => {
      const { 'kustomization.yaml': [kustomization] = [], ...own } = withoutUnsparedPatterns(policies())
      return { own: withPlainSelectors(own), listed: kustomization?.resources.toSorted() }
    }
    const before = state()
    await compile(...objects)
    deletePolicies(path)
    if (before.listed) write('kustomization.yaml', 'resources:\n  - ../base\n')
    expect(state().own).toEqual({})
    // A stated line without a tunnel port does not show whether the mesh needs one.
    expect(await compile()).toMatchObject({ ...succeeded, code: name === 'meshes/sidecar' ? 3 : 0 })
    expect(state()).toEqual(before)
  })
})

describe.each(
  variants(1, [
    ['production', 'staging'],
    ['staging', 'production'],
  ]),
)('converting %s leaves the base, and the files, the review and the render of %s equal', (first, second) => {
  test.each(['policy compile', 'a review'])('by %s', async (way) => {
    const open = openRecordings(releasedShop)
    const [converted, other, base] = [first, second, 'base'].map((name) => open(`overlays/${name}`))
    const stateOfOthers = async () => [base.files(), other.files(), await other.review(), await other.print()]
    const before = await stateOfOthers()
    expect(before.at(-1)).toMatchObject({ code: 0, out: expect.stringContaining('10.50.0.0/24') })
    await (way === 'a review' ? converted.review('--never', newGuarantee) : converted.compile(...objects))
    expect([converted.formats(), other.formats()]).toEqual([['format 3'], ['format 2']])
    expect(await stateOfOthers()).toEqual(before)
  })
})
