/** The confinement that needs neither Kustomize nor a build. Scripts stand in for the programs, and record how they were started. */
import { spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { runRenderTool } from '#sources/run-render-tool'

function writeScripts(scripts: Readonly<Record<string, string>>): string {
  const directory = mkdtempSync(join(tmpdir(), 'portolan-confinement-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  for (const [name, text] of Object.entries(scripts))
    writeFileSync(join(directory, name), `#!/bin/sh\n${text}\n`, { mode: 0o755 })
  return directory
}

test.each([
  ['is absent', {}],
  ['is forbidden', { unshare: 'exit 1' }],
])('if unshare %s, the tool runs with a dead proxy and without the variables of the job', async (_, scripts) => {
  onTestFinished(() => void vi.unstubAllEnvs())
  vi.stubEnv('PATH', writeScripts({ ...scripts, helm: 'export -p' }))
  for (const name of ['GITHUB_TOKEN', 'NO_PROXY', 'no_proxy', 'https_proxy']) vi.stubEnv(name, 'leak-variable')
  const variables = (await runRenderTool({ tool: 'helm', args: [] })).replaceAll(/["']/g, '')
  for (const one of ['HTTP_PROXY=http://127.0.0.1:0', 'HTTPS_PROXY=http://127.0.0.1:0', 'GIT_ALLOW_PROTOCOL=none'])
    expect(variables).toContain(one)
  expect(variables).not.toContain('leak-')
})

test.each([
  ['deploy', undefined],
  ['.', undefined],
  ['to-deploy', undefined],
  ['../outside', undefined],
  ['to-outside', 'is a link out of the workspace'],
  ['./to-outside/app/', 'is a link out of the workspace'],
  ['to-git', 'is a link into .git'],
])('the Action with path %s', (path, error) => {
  const root = writeScripts({ portolan: 'echo "$PORTOLAN_UNTRUSTED" >"$0.untrusted"' })
  for (const one of ['workspace/deploy', 'workspace/.git', 'outside/app'])
    mkdirSync(join(root, one), { recursive: true })
  for (const [name, target] of Object.entries({ deploy: 'deploy', outside: '../outside', git: '.git' }))
    symlinkSync(target, join(root, `workspace/to-${name}`))
  const { status, stdout } = spawnSync('bash', [resolve('scripts/action/check.sh')], {
    cwd: join(root, 'workspace'),
    encoding: 'utf8',
    env: {
      PATH: `${root}:${process.env.PATH}`,
      RUNNER_TEMP: root,
      GITHUB_ACTION_PATH: resolve('.'),
      GITHUB_OUTPUT: join(root, 'output'),
      GITHUB_STEP_SUMMARY: join(root, 'summary'),
      INPUT_PATH: path,
      INPUT_BASE: 'none',
      INPUT_FAIL_ON: 'error',
      INPUT_FAIL_ON_UNKNOWN: 'true',
      INPUT_DOWNLOAD: 'false',
    },
  })
  const record = join(root, 'portolan.untrusted')
  expect([status, existsSync(record) && readFileSync(record, 'utf8')]).toEqual(error ? [2, false] : [0, '1\n'])
  expect(stdout).toContain(error ?? '')
})
