/** Packs a fresh copy of the sources and uses the package from a project outside the checkout. */
import { execFile } from 'node:child_process'
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join, resolve } from 'node:path'
import { promisify } from 'node:util'
import { runInNewContext } from 'node:vm'
import { build } from 'vite'
import { afterAll, beforeAll, expect, test } from 'vitest'

const directory = mkdtempSync(join(tmpdir(), 'portolan-package-'))
const [source, project] = [join(directory, 'source'), join(directory, 'project')]

async function run(cwd: string, command: string, ...args: string[]) {
  return (await promisify(execFile)(command, args, { cwd, maxBuffer: 1 << 26 })).stdout
}

beforeAll(async () => {
  for (const name of readdirSync('.')) {
    if (!['.git', '.cache', 'node_modules', 'dist'].includes(name))
      cpSync(name, join(source, name), { recursive: true })
  }
  symlinkSync(resolve('node_modules'), join(source, 'node_modules'))
  mkdirSync(project)
  await run(source, 'npm', 'pack', '--pack-destination', project)
  const [tarball] = readdirSync(project)
  writeFileSync(join(project, 'package.json'), '{"type": "module"}')
  await run(project, 'npm', 'install', '--engine-strict', '--prefer-offline', '--no-audit', '--no-fund', `./${tarball}`)
}, 600_000)
afterAll(() => rmSync(directory, { recursive: true, force: true }))

test('portolan and kubectl-portolan both run from the installed package, including the demo', {
  timeout: 300_000,
}, async () => {
  expect(await run(project, 'node_modules/.bin/kubectl-portolan', '--version')).toMatch(/^\d+\.\d+/)
  expect(await run(project, 'node_modules/.bin/portolan', 'demo', '--once')).toContain('shop')
})

test('the example in the library reference runs', async () => {
  const [, example = ''] = /```js\n(.*?)```/s.exec(readFileSync('docs/reference/library.md', 'utf8')) ?? []
  writeFileSync(join(project, 'example.js'), example)
  expect(await run(project, process.execPath, 'example.js')).toContain('false')
})

test('the library checks a repository', async () => {
  const script = `import { checkRepository } from 'portolan/repository'
const { status, units } = await checkRepository('node_modules/portolan/samples/shop')
console.log(status, units.checked.length)`
  writeFileSync(join(project, 'repository.js'), script)
  expect(await run(project, process.execPath, 'repository.js')).toMatch(/^(?:ok|failed) 1/)
})

test('the types accept a valid request and reject an invalid one', async () => {
  writeFileSync(
    join(project, 'typed.ts'),
    `import { analyze } from 'portolan'
export const allowed: boolean | null = analyze({}).evaluate({ source: 'a', to: 'b' }).allowed
// @ts-expect-error
analyze({}).evaluate({ source: 1 })
`,
  )
  expect(
    await run(project, resolve('node_modules/.bin/tsc'), '--noEmit', '--strict', '--module', 'nodenext', 'typed.ts'),
  ).toBe('')
})

test('a browser bundle runs without Node globals', async () => {
  writeFileSync(join(project, 'entry.js'), "export { analyze } from 'portolan'")
  await build({
    root: project,
    configFile: false,
    logLevel: 'silent',
    build: { lib: { entry: 'entry.js', name: 'portolan', formats: ['iife'], fileName: 'bundle' } },
  })
  const query =
    "portolan.analyze({ manifests: [{ name: 'a', text }] }).path({ source: 'business/c', to: 'business/b:8080' }).request.verdict.kind"
  const text = readFileSync('samples/cilium/world.yaml', 'utf8')
  expect(
    runInNewContext(`${readFileSync(join(project, 'dist/bundle.iife.js'), 'utf8')};${query}`, { text, TextEncoder }),
  ).toBe('dropped')
})

test('every relative link in the packed pages leads to a packed file', () => {
  const root = join(project, 'node_modules', 'portolan')
  const pages = readdirSync(root, { recursive: true, encoding: 'utf8' }).filter(
    (name) => name.endsWith('.md') && !name.startsWith('node_modules'),
  )
  const links = pages.flatMap((page) =>
    [...readFileSync(join(root, page), 'utf8').matchAll(/\]\(([^):#\s]+)(?:#[^)]*)?\)/g)].map(([, path = '']) =>
      join(dirname(page), path),
    ),
  )
  expect(links.length).toBeGreaterThan(100)
  expect(links.filter((link) => !existsSync(join(root, link)))).toEqual([])
})

test('a global install from Git fails, and the error suggests installing with npm pack', {
  timeout: 300_000,
}, async () => {
  const repository = join(directory, 'repository')
  cpSync('scripts', join(repository, 'scripts'), { recursive: true })
  const { name, version, type, scripts } = JSON.parse(readFileSync('package.json', 'utf8'))
  writeFileSync(join(repository, 'package.json'), JSON.stringify({ name, version, type, scripts }))
  await run(repository, 'git', 'init', '-q')
  await run(repository, 'git', 'add', '.')
  await run(
    repository,
    'git',
    '-c',
    'user.name=test',
    '-c',
    'user.email=test@example.com',
    'commit',
    '-qm',
    'Add files',
  )
  const install = run(
    project,
    'npm',
    'install',
    '-g',
    // `npm test --silent` passes its log level down, which would hide the error.
    '--loglevel=error',
    '--prefix',
    join(directory, 'global'),
    `git+file://${repository}`,
  )
  await expect(install).rejects.toThrow('npm install -g "./$(npm pack')
})
