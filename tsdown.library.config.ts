import { defineConfig } from 'tsdown'

/** The library is built apart from the CLI so that it shares no chunk that imports a Node module. */
export default defineConfig({
  entry: { index: 'src/query/library.ts' },
  outDir: 'dist/library',
  format: 'esm',
  platform: 'neutral',
  target: 'es2023',
  tsconfig: 'tsconfig.pure.json',
  dts: { incremental: false },
  fixedExtension: false,
})
