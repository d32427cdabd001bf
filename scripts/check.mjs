/** Runs every static check, prints each result, and fails if any check failed. */
import { readFileSync } from 'node:fs'
import { installPackages, runShown, say } from './setup.mjs'

const steps = [
  { name: 'format and lint', command: ['biome', 'ci', '.'] },
  { name: 'types', command: ['tsc', '-p', 'tsconfig.source.json'] },
  { name: 'types of the pure modules', command: ['tsc', '-p', 'tsconfig.pure.json'] },
  { name: 'API client of the web UI', command: ['tsx', 'scripts/generate-api-client.ts'] },
  { name: 'types of the web UI', command: ['tsc', '-p', 'src/web'] },
  { name: 'unused files, exports and packages', command: ['knip'] },
]

/** The native compiler checks the types. The package `typescript` stays for the generators, which need its API. */
const packageNames = { biome: '@biomejs/biome', tsc: 'typescript-native' }

/** Returns the script of a program. On Windows, node_modules/.bin has only shims that need a shell. */
function scriptOf(program) {
  const directory = `node_modules/${packageNames[program] ?? program}`
  const { bin } = JSON.parse(readFileSync(new URL(`../${directory}/package.json`, import.meta.url), 'utf8'))
  return `${directory}/${typeof bin === 'string' ? bin : bin[program]}`
}

installPackages()
const results = steps.map(({ name, command: [program, ...args] }) => {
  say(`\n── ${name}: ${program} ${args.join(' ')}`)
  const started = Date.now()
  const ok = runShown(process.execPath, [scriptOf(program), ...args]) === 0
  return `${ok ? 'ok    ' : 'FAILED'} ${name} (${((Date.now() - started) / 1000).toFixed(1)} s)`
})
say(`\n${results.join('\n')}`)
process.exitCode = results.some((line) => line.startsWith('FAILED')) ? 1 : 0
