import { defineConfig } from 'tsdown'

/** The library is built apart from the CLI so that it shares no chunk that imports a Node module. */
export default defineConfig([
  {
    entry: { index: 'src/query/library.ts' },
    outDir: 'dist/library',
    format: 'esm',
    platform: 'neutral',
    target: 'es2023',
    tsconfig: 'tsconfig.pure.json',
    dts: { incremental: false },
    fixedExtension: false,
  },
  {
    // The code of `portolan/repository` is built with the CLI, so only its types are built here.
    entry: { index: 'src/sources/repository/check-repository.ts' },
    outDir: 'dist/repository-types',
    tsconfig: 'tsconfig.source.json',
    dts: { incremental: false, emitDtsOnly: true },
    fixedExtension: false,
  },
])
