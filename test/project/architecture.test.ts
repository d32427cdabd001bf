/** Enforces the tables of ARCHITECTURE.md and layers.md, and the conventions for source files. */

import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect, test } from 'vitest'
import { groupBy } from '#base/group-by'

const root = join(dirname(fileURLToPath(import.meta.url)), '..', '..')
const read = (path: string): string => readFileSync(join(root, path), 'utf8')

type Module = { readonly name: string; readonly layer: number; readonly isPure: boolean }
type File = { readonly path: string; readonly text: string; readonly module: Module | undefined }
type Import = { readonly from: File; readonly name: string; readonly to: string }

const map = read('ARCHITECTURE.md')
const layers = read('test/project/layers.md')
const modules: readonly Module[] = [...layers.matchAll(/^\| (\d+) \| (.+?) \| (pure|I\/O) \|/gm)].flatMap(
  ([, layer, names, kind]) =>
    String(names)
      .split(' · ')
      .map((name) => ({ name, layer: Number(layer), isPure: kind === 'pure' })),
)
const purePackages = [
  ...(/Pure modules may use these npm packages: (.+)\./.exec(layers)?.[1] ?? '').matchAll(/`([^`]+)`/g),
].map(([, name]) => name)

function moduleOf(path: string): Module | undefined {
  const enclosing = modules.filter((module) => path.startsWith(`src/${module.name}/`))
  return enclosing.toSorted((a, b) => b.name.length - a.name.length)[0]
}

function filesUnder(directory: string): readonly string[] {
  return readdirSync(join(root, directory), { recursive: true, encoding: 'utf8' })
    .filter((name) => /\.tsx?$/.test(name))
    .map((name) => `${directory}/${name.replaceAll('\\', '/')}`)
}

const allFiles: readonly File[] = filesUnder('src').map((path) => ({ path, text: read(path), module: moduleOf(path) }))
/** Source files, without tests and their support code. */
const files = allFiles.filter((file) => !/\.test\.ts$|\/support\//.test(file.path))
const importPattern =
  /^\s*(?:import|export)\b(?:[^'";]*?\bfrom)?\s*['"]([^'"]+)['"]|\bimport\(\s*['"]([^'"]+)['"]\s*\)/gm

function importsOf(file: File): readonly Import[] {
  return [...file.text.matchAll(importPattern)].map(([, plain, dynamic]) => {
    const name = String(plain ?? dynamic)
    return { from: file, name, to: resolve(file.path, name) }
  })
}

function resolve(from: string, name: string): string {
  if (name.startsWith('#')) return `src/${name.slice(1)}.ts`
  if (!name.startsWith('.')) return name
  const path = join(dirname(from), name)
  return existsSync(join(root, `${path}.tsx`)) ? `${path}.tsx` : `${path}.ts`
}

const imports = files.flatMap(importsOf)

test('the table in layers.md covers every directory of src', () => {
  expect(modules.length).toBeGreaterThan(20)
  expect(allFiles.filter((file) => file.module === undefined).map((file) => file.path)).toEqual([])
})

test('imports point down the layers, and modules of one layer do not import each other', () => {
  const wrong = imports.filter(({ from, to }) => {
    const target = moduleOf(to)
    return (
      target !== undefined && from.module !== undefined && target !== from.module && target.layer >= from.module.layer
    )
  })
  expect(wrong.map(({ from, name }) => `${from.path} imports ${name}`)).toEqual([])
})

test('ARCHITECTURE.md lists every part, and no import between parts points up', () => {
  const parts = [...map.matchAll(/^\| `([a-z]+)` \|/gm)].map(([, name]) => name)
  expect(parts.toSorted()).toEqual(readdirSync(join(root, 'src')).sort())
  const rankOf = (path: string): number => parts.indexOf(path.split('/')[1])
  const wrong = imports.filter(({ from, to }) => to.startsWith('src/') && rankOf(to) < rankOf(from.path))
  expect(wrong.map(({ from, name }) => `${from.path} imports ${name}`)).toEqual([])
})

test('ARCHITECTURE.md lists every directory of src/policies, and they import in one direction', () => {
  const steps = [...map.matchAll(/^\| `policies\/([a-z]+)` \|/gm)].map(([, name]) => name)
  expect(steps.toSorted()).toEqual(readdirSync(join(root, 'src/policies')).sort())
  const stepOf = (path: string): number => (path.startsWith('src/policies/') ? steps.indexOf(path.split('/')[2]) : -1)
  const wrong = imports.filter(({ from, to }) => stepOf(from.path) >= 0 && stepOf(to) > stepOf(from.path))
  expect(wrong.map(({ from, name }) => `${from.path} imports ${name}`)).toEqual([])
})

test('the final check is small, and imports only the engines, the flows, the grammar and the types of decisions', () => {
  const own = files.filter(({ path }) => path.startsWith('src/policies/final/'))
  const permitted =
    /^src\/(?:base\/|objects\/model\/|flows\/|network\/|policies\/(?:final\/|access\/(?:access|access-(?:line|of|text)|beyond|index-access|overlap|subtract-pods)\.ts|patterns\/pattern\.ts|store\/decisions\.ts))/
  const wrong = own.flatMap(importsOf).filter(({ to }) => !permitted.test(to))
  expect(wrong.map(({ from, name }) => `${from.path} imports ${name}`)).toEqual([])
  expect(own.filter(({ text }) => /^import (?!type )[^']*'#policies\/store/m.test(text))).toEqual([])
  const lines = own.flatMap(({ text }) => text.split('\n'))
  expect(lines.length).toBeGreaterThan(0)
  expect(lines.length).toBeLessThanOrEqual(600)
})

test('the compiler knows no needs, items or files', () => {
  const own = imports.filter(({ from }) => from.path.startsWith('src/policies/compile/'))
  const wrong = own.filter(({ to }) =>
    /^src\/policies\/(?!compile\/|access\/|store\/|rules\/|patterns\/port-sets)/.test(to),
  )
  expect(own.length).toBeGreaterThan(0)
  expect(wrong.map(({ from, name }) => `${from.path} imports ${name}`)).toEqual([])
})

test('the writer and the check import nothing of the review, also indirectly', () => {
  const byPath = new Map(files.map((file) => [file.path, file]))
  const reached = new Set(files.filter(({ path }) => /^src\/policies\/(?:source|check|print)\//.test(path)))
  for (const file of reached) for (const { to } of importsOf(file)) if (byPath.has(to)) reached.add(byPath.get(to))
  const paths = [...reached].map(({ path }) => path)
  expect(paths).toContain('src/policies/compile/compile.ts')
  expect(paths.filter((path) => /^src\/policies\/(?:needs|items|assessment|review)\//.test(path))).toEqual([])
})

test('only the edges import what knows an earlier format', () => {
  const isUpgrade = (path: string): boolean => /^src\/policies\/(?:store\/)?upgrade\//.test(path)
  const short = (path: string): string => path.replace(/^src\/policies\/|\.ts$/g, '')
  const entering = imports.filter(({ from, to }) => isUpgrade(to) && !isUpgrade(from.path))
  expect([...new Set(entering.map(({ from, to }) => `${short(from.path)} imports ${short(to)}`))].sort()).toEqual([
    'review/close-namespaces imports upgrade/upgrade-files',
    'review/decide/write-heads imports upgrade/upgrade-files',
    'review/known-objects imports upgrade/upgrade-files',
    'review/review-cluster imports upgrade/upgrade-files',
    'store/access-file imports store/upgrade/older-content',
    'store/join-decisions imports store/upgrade/older-content',
    'store/lay-out-access-file imports store/upgrade/older-content',
    'store/lines/expand-row imports store/upgrade/earlier-fields',
    'store/lines/expand-stated imports store/upgrade/earlier-fields',
  ])
})

test('only the upgrade prints a row from permits', () => {
  const printers = /\b(?:storeLines|printAccessFile|rowsOfDecision)\(/
  const callers = files.filter(({ text }) => printers.test(text)).map(({ path }) => dirname(path))
  expect([...new Set(callers)]).toEqual(['src/policies/upgrade'])
})

test('a choice is text: the review and its items know no permit, and call the one writer', () => {
  const own = files.filter(({ path }) => /^src\/policies\/(?:review|items)\//.test(path))
  const pathsWith = (pattern: RegExp): readonly string[] =>
    own.filter(({ text }) => pattern.test(withoutComments(text))).map(({ path }) => path)
  expect(pathsWith(/\b(?:Permit|LineEdit|permits)\b/)).toEqual([])
  expect(pathsWith(/\b(?:compileEdit|rewriteNamespace|printPolicies)\(/)).toEqual([])
  expect(pathsWith(/\bwriteEdit\(/)).toContain('src/policies/review/decide/write-choice.ts')
})

test('only print and handwritten edit a policy', () => {
  const callers = files.filter(({ text }) => /(?<!function )\beditPolicy\(/.test(text)).map(({ path }) => dirname(path))
  expect([...new Set(callers)]).toEqual(['src/policies/handwritten', 'src/policies/print'])
})

test('only words and the front ends put a review into sentences', () => {
  const isOfWords = (path: string): boolean => path.startsWith('src/policies/words/')
  const wrong = imports.filter(
    ({ from, to }) => isOfWords(to) && from.path.startsWith('src/policies/') && !isOfWords(from.path),
  )
  expect(wrong.map(({ from, name }) => `${from.path} imports ${name}`)).toEqual([])
})

test('every internal import resolves to a file', () => {
  const paths = new Set(allFiles.map((file) => file.path))
  const lost = imports.filter(({ name, to }) => (name.startsWith('#') || name.startsWith('.')) && !paths.has(to))
  expect(lost.map(({ from, name }) => `${from.path} imports ${name}`)).toEqual([])
})

test('imports within a directory are relative, and no relative import crosses a module boundary', () => {
  const wrong = imports.filter(({ from, name, to }) => {
    if (name.startsWith('#')) return dirname(to) === dirname(from.path)
    return name.startsWith('.') && moduleOf(to) !== from.module
  })
  expect(wrong.map(({ from, name }) => `${from.path} imports ${name}`)).toEqual([])
})

test('pure modules import no node: module and only the packages that layers.md lists', () => {
  const wrong = imports.filter(({ from, name }) => {
    if (from.module?.isPure !== true || name.startsWith('#') || name.startsWith('.')) return false
    return !purePackages.some((allowed) => name === allowed || name.startsWith(`${allowed}/`))
  })
  expect(wrong.map(({ from, name }) => `${from.path} imports ${name}`)).toEqual([])
})

test('pure modules have no clock, no randomness and no async', () => {
  const forbidden =
    /\b(Date\.now|new Date\(\)|Math\.random|performance\.now|process\.|setTimeout|async |await |fetch\()/
  const wrong = files.filter((file) => file.module?.isPure === true && forbidden.test(withoutComments(file.text)))
  expect(wrong.map((file) => file.path)).toEqual([])
})

test('every pure module is type-checked without the Node types', () => {
  const included = JSON.parse(read('tsconfig.pure.json')).include as readonly string[]
  const missing = files.filter(
    (file) => file.module?.isPure === true && !included.some((directory) => file.path.startsWith(`${directory}/`)),
  )
  expect(missing.map((file) => file.path)).toEqual([])
})

test('there are no import cycles, including type imports', () => {
  const graph = new Map(files.map((file) => [file.path, importsOf(file).map((one) => one.to)]))
  expect(findCycle(graph)).toEqual([])
})

function findCycle(graph: ReadonlyMap<string, readonly string[]>): readonly string[] {
  const done = new Set<string>()
  const visit = (path: string, above: readonly string[]): readonly string[] => {
    if (above.includes(path)) return [...above.slice(above.indexOf(path)), path]
    if (done.has(path)) return []
    for (const next of graph.get(path) ?? []) {
      const cycle = graph.has(next) ? visit(next, [...above, path]) : []
      if (cycle.length > 0) return cycle
    }
    done.add(path)
    return []
  }
  for (const path of graph.keys()) {
    const cycle = visit(path, [])
    if (cycle.length > 0) return cycle
  }
  return []
}

test('every file starts with a comment', () => {
  const wrong = files.filter((file) => !/^(#![^\n]*\n)?\/\*\*[ \n]/.test(file.text))
  expect(wrong.map((file) => file.path)).toEqual([])
})

test('files are named in kebab case, and none has a generic name such as utils', () => {
  const bad = /(^|-)(utils?|helpers?|common|misc|shared|types|manager|impl|data)(-|$)/
  const wrong = allFiles.filter(({ path }) => {
    const name =
      path
        .split('/')
        .at(-1)
        ?.replace(/(\.property)?(\.test)?\.tsx?$/, '') ?? ''
    return !/^[a-z0-9]+(-[a-z0-9]+)*(\.d)?$/.test(name) || bad.test(name)
  })
  expect(wrong.map((file) => file.path)).toEqual([])
})

test('no two types of the policy review have the same name', () => {
  const ofReview =
    /^src\/(?:policies|cli\/policy|sources\/(?:apply|policies|repository)|query\/(?:applied|inbox)|\w+\/review)\//
  const types = files
    .filter(({ path }) => ofReview.test(path))
    .flatMap(({ path, text }) =>
      [...text.matchAll(/^(?:export )?(?:type|interface|class) (\w+)/gm)].map(([, name]) => ({ name, path })),
    )
  expect(types.length).toBeGreaterThan(500)
  expect([...groupBy(types, ({ name }) => name).values()].filter((same) => same.length > 1)).toEqual([])
})

test('no source file is longer than 400 lines, no test longer than 600', () => {
  const wrong = allFiles.filter(
    (file) => file.text.split('\n').length - 1 > (file.path.endsWith('.test.ts') ? 600 : 400),
  )
  expect(wrong.map((file) => file.path)).toEqual([])
})

test('only I/O modules throw a Failure, and no module throws a plain Error', () => {
  const throwing = files.filter((file) => /\bthrow new Failure\(/.test(file.text) && file.module?.isPure === true)
  const plain = files.filter((file) => /\bthrow new Error\(/.test(file.text) && file.path !== 'src/base/invariant.ts')
  expect([...throwing, ...plain].map((file) => file.path)).toEqual([])
})

function withoutComments(text: string): string {
  return text.replace(/\/\*[\s\S]*?\*\//g, '').replace(/\/\/.*$/gm, '')
}

test('each code of an item has one file, which starts with that code, and a test beside it', () => {
  const paths = new Set(allFiles.map(({ path }) => path))
  const codes = files.filter(({ path }) => /^src\/policies\/\w+\/codes\//.test(path))
  expect(codes.length).toBeGreaterThan(25)
  const wrong = codes.filter(
    ({ path, text }) =>
      !paths.has(path.replace(/\.ts$/, '.test.ts')) || !text.slice(0, 60).includes(`\`${basename(path, '.ts')}\`:`),
  )
  expect(wrong.map(({ path }) => path)).toEqual([])
})

test('each rule of check and each stage of the resolver has a table of inputs beside it', () => {
  const paths = new Set(allFiles.map(({ path }) => path))
  const lists = ['src/diagnosis/checks/all-rules.ts', 'src/diagnosis/dependencies/resolve-dependency.ts']
  const listed = imports.filter(({ from, to }) => lists.includes(from.path) && /\/(rules|stages)\//.test(to))
  expect(listed.length).toBeGreaterThan(30)
  const tables = listed.map(({ to }) => to.replace(/\.ts$/, '.test.ts'))
  expect(tables.filter((path) => !paths.has(path) || !/\b(ruleTable|test\.each)\b/.test(read(path)))).toEqual([])
})
