import { resolve } from 'node:path'
import { defineConfig, type TsdownPlugin } from 'tsdown'
import { bundledImports, listBundledPackages } from './scripts/bundled-packages.mjs'
import { packNodeAgent } from './scripts/pack-node-agent.mjs'
import { shareObjectShapes } from './scripts/share-object-shapes.mjs'

/** Swagger UI finds its pages relative to its own modules. They are copied to dist/swagger-ui. */
const moveSwaggerPages: TsdownPlugin = {
  name: 'move-swagger-pages',
  transform: {
    filter: { id: /@fastify[\\/]swagger-ui[\\/].*\.js$/ },
    handler: (code, id) =>
      code.replaceAll('__dirname', `__dirname + '/swagger-ui${/[\\/]lib[\\/][^\\/]+$/.test(id) ? '/lib' : ''}'`),
  },
}

/** The YAML editor reads a debug variable for each token, and a read of `process.env` is a slow native call. */
const dropYamlLogging: TsdownPlugin = {
  name: 'drop-yaml-logging',
  transform: {
    filter: { id: /node_modules[\\/]yaml[\\/].*(?:parser|composer)\.js$/ },
    handler: (code) => code.replaceAll(/\bnode_process\.env\.LOG_(?:TOKENS|STREAM)\b/g, 'false'),
  },
}

const markCommonJs: TsdownPlugin = {
  name: 'mark-commonjs',
  generateBundle() {
    this.emitFile({ type: 'asset', fileName: 'package.json', source: '{ "type": "commonjs" }\n' })
  },
}

/** One character beyond ASCII makes V8 decode a whole chunk, and keep it with two bytes per character. */
const escapeUnicode: TsdownPlugin = {
  name: 'escape-unicode',
  generateBundle(_, bundle) {
    const escaped = (unit: string) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`
    // An escape has another meaning after a backslash, and in a raw template.
    const unsafe = /\\[\x80-\uffff]|\.raw`[^`]*[\x80-\uffff]/
    for (const chunk of Object.values(bundle)) {
      if (chunk.type === 'chunk' && !unsafe.test(chunk.code)) chunk.code = chunk.code.replace(/[\x80-\uffff]/g, escaped)
    }
  },
}

const shared = {
  platform: 'node',
  target: 'node20',
  dts: false,
  report: false,
  // Every package is bundled, except those with WebAssembly or native files. The library imports these four itself.
  deps: { alwaysBundle: bundledImports(['typebox', 'js-yaml', 're2js', '@noble/hashes']), onlyBundle: false },
} satisfies Parameters<typeof defineConfig>[0]

export default defineConfig([
  {
    ...shared,
    entry: {
      main: 'src/cli/main.ts',
      'analysis-worker': 'src/broker/analysis/analysis-worker.ts',
      repository: 'src/sources/repository/check-repository.ts',
    },
    // bin/load-chunk.js can load only CommonJS from V8's code cache.
    format: 'cjs',
    checks: { legacyCjs: false },
    // The CommonJS build of this dependency of prom-client declares names that the bundler also generates.
    alias: { '@opentelemetry/api': resolve('node_modules/@opentelemetry/api/dist/index.mjs') },
    outExtensions: () => ({ js: '.js' }),
    outputOptions: { dynamicImportInCjs: false, comments: { jsdoc: false } },
    plugins: [moveSwaggerPages, dropYamlLogging, markCommonJs, shareObjectShapes, escapeUnicode, listBundledPackages()],
    copy: [{ from: 'node_modules/@fastify/swagger-ui/static', to: 'dist/swagger-ui' }],
  },
  { ...shared, entry: { 'embedded-worker': 'src/broker/store/engines/embedded-worker.ts' }, format: 'esm' },
  {
    ...shared,
    entry: { agent: 'src/agent/capture/copied/copied-agent.ts' },
    format: 'cjs',
    checks: { legacyCjs: false },
    outExtensions: () => ({ js: '.cjs' }),
    outputOptions: { dynamicImportInCjs: false, comments: { jsdoc: false } },
    plugins: [shareObjectShapes, escapeUnicode, listBundledPackages(), packNodeAgent()],
  },
])
