import { availableParallelism } from 'node:os'
import { defineConfig } from 'vitest/config'
import { compiledSourcePlugin } from './scripts/compiled-source.mjs'
import { LongestFirst } from './scripts/longest-first.mjs'

/** `scripts/test.mjs` compiles the source for a whole suite. */
const compiled = process.env.PORTOLAN_TEST_SOURCE
const plugins = compiled ? [compiledSourcePlugin(compiled)] : []

/** A poll ends when its condition holds. The default limit of one second fails on a busy machine. */
const expect = { poll: { timeout: 60_000 } }

/** These only end a hang, so they leave room for a machine that is many times slower than usual. */
const [testTimeout, hookTimeout] = [600_000, 600_000]

/**
 * Node.js parses these certificates at every start, which can take three times as long as the start itself.
 * Only the test that installs the package needs them, for the registry.
 */
const withoutExtraCertificates = {
  NODE_EXTRA_CA_CERTS: '',
  PORTOLAN_TEST_CA_CERTS: process.env.NODE_EXTRA_CA_CERTS ?? '',
}

/** Test files run in parallel. Each one has its own databases, ports, network namespaces and bpffs. */
export default defineConfig({
  test: {
    // No test may reach the developer's own cluster, and no output may depend on how long a command takes.
    env: { KUBECONFIG: '/dev/null', PORTOLAN_PROGRESS: '0', ...withoutExtraCertificates },
    maxWorkers: Math.min(4, availableParallelism()),
    sequence: { sequencer: LongestFirst },
    projects: [
      {
        plugins,
        test: {
          name: 'pure',
          expect,
          include: [
            'src/**/*.test.ts',
            'test/{check,cli,collect,explain,generate,review}/**/*.test.ts',
            'test/{agent,cilium,docs,golden-cases,hubble,platforms,project,untrusted}/**/*.test.ts',
          ],
          // Files share loaded modules, which saves most of the start-up time.
          pool: 'threads',
          isolate: false,
          testTimeout,
          hookTimeout,
        },
      },
      {
        plugins,
        test: {
          name: 'store',
          expect,
          include: ['test/{store,broker}/**/*.test.ts'],
          globalSetup: [
            'test/store/memory-directory.ts',
            'test/store/shared-postgres.ts',
            'test/store/compiled-worker.ts',
          ],
          setupFiles: 'test/store/prepare-worker.ts',
          // Loading the broker takes longer than the tests of many files.
          isolate: false,
          testTimeout,
          hookTimeout,
        },
      },
      {
        // `vi.mock`, which a test here uses, cannot replace a compiled module.
        test: {
          name: 'process',
          expect,
          include: ['test/{cluster,package}/**/*.test.ts'],
          testTimeout,
          hookTimeout,
        },
      },
      {
        plugins,
        test: {
          name: 'kernel',
          expect,
          include: ['test/kernel/**/*.test.ts'],
          testTimeout,
          hookTimeout,
        },
      },
      { plugins, test: { name: 'lab', expect, include: ['test/lab/**/*.test.ts'], testTimeout, hookTimeout } },
      {
        plugins,
        test: {
          name: 'browser',
          expect,
          include: ['test/browser/**/*.test.ts'],
          testTimeout,
          hookTimeout,
        },
      },
    ],
  },
})
