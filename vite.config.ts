/** Builds the web UI into dist/web, with a gzip copy of each script and style sheet. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { gzipSync } from 'node:zlib'
import { defineConfig, type Plugin } from 'vite'
import { listBundledPackages } from './scripts/bundled-packages.mjs'

const precompress: Plugin = {
  name: 'precompress',
  writeBundle: ({ dir = '' }, bundle) => {
    for (const name of Object.keys(bundle).filter((file) => /\.(js|css)$/.test(file))) {
      writeFileSync(join(dir, `${name}.gz`), gzipSync(readFileSync(join(dir, name))))
    }
  },
}

export default defineConfig({
  root: 'src/web',
  // Relative URLs let a proxy serve the UI under any path.
  base: './',
  logLevel: 'warn',
  // A style sheet loads the font, so it is not among the modules.
  plugins: [precompress, listBundledPackages(['@fontsource-variable/inter'])],
  worker: { format: 'es', plugins: () => [listBundledPackages()] },
  build: {
    outDir: '../../dist/web',
    emptyOutDir: true,
    // The first versions with light-dark() in CSS.
    target: ['chrome123', 'firefox120', 'safari17.5'],
    license: { fileName: 'licenses.md' },
    reportCompressedSize: false,
    chunkSizeWarningLimit: 1500,
    rolldownOptions: { checks: { pluginTimings: false, moduleLevelDirective: false } },
  },
})
