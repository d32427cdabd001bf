import { defineConfig } from 'tsdown'

export default defineConfig({
  entry: {
    main: 'src/cli/main.ts',
    repository: 'src/sources/repository/check-repository.ts',
    'embedded-worker': 'src/store/engines/embedded-worker.ts',
  },
  format: 'esm',
  platform: 'node',
  target: 'node20',
  // TypeBox has about 700 modules. Loading them one by one would be half of a command's start-up time.
  deps: { alwaysBundle: [/^typebox(\/|$)/], onlyBundle: ['typebox'] },
  copy: [{ from: 'node_modules/typebox/license', to: 'dist/licenses/typebox' }],
  dts: false,
  fixedExtension: false,
})
