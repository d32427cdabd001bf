import { defineConfig, type TsdownPlugin } from 'tsdown'
import { bundledImports } from './scripts/bundled-packages.mjs'

/** The rest of dist/ is CommonJS. */
const markModule: TsdownPlugin = {
  name: 'mark-module',
  generateBundle() {
    this.emitFile({ type: 'asset', fileName: 'package.json', source: '{ "type": "module" }\n' })
  },
}

/** The library is built apart from the CLI so that it shares no chunk that imports a Node module. */
export default defineConfig([
  {
    entry: { index: 'src/query/library.ts' },
    outDir: 'dist/library',
    format: 'esm',
    platform: 'neutral',
    // On this platform, the bundler would otherwise find only the packages that have `exports`.
    inputOptions: { resolve: { mainFields: ['module', 'main'] } },
    target: 'es2023',
    tsconfig: 'tsconfig.pure.json',
    dts: { incremental: false },
    deps: { alwaysBundle: bundledImports() },
    fixedExtension: false,
    plugins: [markModule],
  },
  {
    // The code of `portolan/repository` is built with the CLI, so only its types are built here.
    entry: { index: 'src/sources/repository/check-repository.ts' },
    outDir: 'dist/repository-types',
    tsconfig: 'tsconfig.source.json',
    dts: { incremental: false, emitDtsOnly: true },
    deps: { alwaysBundle: bundledImports() },
    fixedExtension: false,
    plugins: [markModule],
  },
])
