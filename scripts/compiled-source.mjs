/**
 * Lets a long test run load `src/` as plain JavaScript, with one module for each source file.
 * Vitest otherwise sends each module to each worker, and turns every use of an import into a call of a getter.
 */
import { existsSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import { pathToFileURL } from 'node:url'
import { root } from './setup.mjs'
import { shareObjectShapes } from './share-object-shapes.mjs'

const source = join(root, 'src')

/** Some modules find workers, samples and `dist/` relative to their own source file. */
const keepModuleUrls = {
  name: 'keep-module-urls',
  transform: {
    filter: { code: 'import.meta.url' },
    handler: (code, id) => ({ code: code.replaceAll('import.meta.url', JSON.stringify(pathToFileURL(id))), map: null }),
  },
}

/** Compiles the source once for each build of the program, which must be up to date. Returns the directory of the modules. */
export async function compileSource() {
  // Below node_modules, the modules find their packages, and vitest leaves them to Node.js.
  const directory = join(root, 'node_modules', '.cache', 'portolan', 'source')
  const stampPath = join(directory, 'stamp')
  const stamp = String(statSync(join(root, 'dist', 'main.js')).mtimeMs)
  if (existsSync(stampPath) && readFileSync(stampPath, 'utf8') === stamp) return directory
  rmSync(directory, { recursive: true, force: true })
  await compileTo(directory)
  writeFileSync(stampPath, stamp)
  return directory
}

async function compileTo(outDir) {
  const { build } = await import('tsdown')
  const files = readdirSync(source, { recursive: true }).filter(
    (path) => /(?<!\.test|\.d)\.ts$/.test(path) && !path.startsWith('web/'),
  )
  await build({
    config: false,
    entry: Object.fromEntries(files.map((path) => [path.replace(/\.ts$/, ''), join(source, path)])),
    outDir,
    unbundle: true,
    treeshake: false,
    format: 'esm',
    platform: 'node',
    target: 'node20',
    dts: false,
    report: false,
    logLevel: 'error',
    // These are all packages, and no path.
    deps: { neverBundle: [/^[@a-z]/] },
    plugins: [keepModuleUrls, shareObjectShapes],
  })
}

/** Returns the Vite plugin that resolves each source file to its module in `directory`. */
export function compiledSourcePlugin(directory) {
  return {
    name: 'use-compiled-source',
    enforce: 'pre',
    async resolveId(specifier, importer, options) {
      const resolved = await this.resolve(specifier, importer, options)
      if (!resolved?.id.endsWith('.ts')) return resolved
      const compiled = join(directory, relative(source, resolved.id).replace(/\.ts$/, '.mjs'))
      return existsSync(compiled) ? this.resolve(compiled, importer, options) : resolved
    },
  }
}
