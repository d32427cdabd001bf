/** Runs the shell steps of action.yml as a GitHub runner does, on a pull request in a local repository. */
import { execFile, execFileSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { load } from 'js-yaml'

type Values = Readonly<Record<string, string>>
type Step = { readonly run?: string; readonly if?: string; readonly env?: Values }
type Action = { readonly inputs: Record<string, { default: string }>; readonly runs: { steps: readonly Step[] } }

export type PullRequest = { readonly workspace: string; readonly base: string; readonly head: string }
export type ActionOptions = {
  readonly inputs?: Values
  readonly context?: Values
  readonly env?: Values
  /** The network namespace in which the steps run. */
  readonly netns?: string
}
export type ActionRun = { code: number; log: string; summary: string; outputs: Values }

export function git(cwd: string, ...args: readonly string[]): string {
  const identity = ['-c', 'user.name=test', '-c', 'user.email=test@example.com']
  return execFileSync('git', [...identity, ...args], { cwd, encoding: 'utf8', stdio: 'pipe' }).trim()
}

/** Returns a shallow checkout of the merge commit. `later` reaches the base branch after the pull request is opened. */
export function openPullRequest(
  directory: string,
  files: { base: Values; change: Values; later?: Values },
): PullRequest {
  const [origin, workspace] = [mkdtempSync(join(directory, 'origin-')), mkdtempSync(join(directory, 'workspace-'))]
  const commit = (changed: Values): string => {
    for (const [name, text] of Object.entries(changed)) {
      mkdirSync(dirname(join(origin, name)), { recursive: true })
      writeFileSync(join(origin, name), text)
    }
    git(origin, 'add', '.')
    git(origin, 'commit', '--allow-empty', '-m', 'Change files')
    return git(origin, 'rev-parse', 'HEAD')
  }
  git(origin, 'init', '-b', 'main')
  const base = commit(files.base)
  git(origin, 'switch', '-c', 'change')
  commit(files.change)
  git(origin, 'switch', 'main')
  commit(files.later ?? {})
  git(origin, 'switch', '-c', 'merge')
  git(origin, 'merge', '--no-ff', '-m', 'Merge', 'change')
  git(workspace, 'clone', '--depth=1', `file://${origin}`, '.')
  return { workspace, base, head: git(workspace, 'rev-parse', 'HEAD') }
}

export async function runAction(
  pull: PullRequest,
  { inputs, context, env, netns }: ActionOptions = {},
): Promise<ActionRun> {
  const action = load(readFileSync('action.yml', 'utf8')) as Action
  const temporary = mkdtempSync(`${pull.workspace}-runner-`)
  const values: Values = {
    'github.event.pull_request.base.sha': pull.base,
    ...Object.fromEntries(
      Object.entries(action.inputs).map(([name, one]) => [`inputs.${name}`, inputs?.[name] ?? one.default]),
    ),
    ...context,
  }
  const evaluate = (text: string): string =>
    text.replaceAll(/\$\{\{(.*?)\}\}/g, (_, expression: string) => {
      const names = expression.match(/[\w.-]+/g) ?? []
      return (
        names.map((name) => values[name] ?? outputs()[name.replace(/^steps\..*\.outputs\./, '')]).find(Boolean) ?? ''
      )
    })
  const files = ['GITHUB_PATH', 'GITHUB_OUTPUT', 'GITHUB_STEP_SUMMARY'].map(
    (name) => [name, join(temporary, name)] as const,
  )
  for (const [, path] of files) writeFileSync(path, '')
  const read = (name: string): string => readFileSync(join(temporary, name), 'utf8')
  const outputs = (): Values =>
    Object.fromEntries([...read('GITHUB_OUTPUT').matchAll(/^(.+?)=(.*)$/gm)].map(([, name, value]) => [name, value]))
  let [code, log] = [0, '']
  const isSkipped = (condition = ''): boolean => {
    if (code !== 0 && !condition.includes('!cancelled()')) return true
    const [, name, operator, value] = /(inputs\.[\w-]+) ([!=])= '(\w*)'/.exec(condition) ?? []
    return name !== undefined && (values[name] === value) !== (operator === '=')
  }
  const [shell, ...words] = [...(netns === undefined ? [] : ['ip', 'netns', 'exec', netns]), 'bash', '-eo', 'pipefail']
  for (const { run, if: condition, env: own = {} } of action.runs.steps) {
    if (run === undefined || isSkipped(condition)) continue
    const variables = {
      ...Object.fromEntries([...files, ...Object.entries(own).map(([name, text]) => [name, evaluate(text)])]),
      PATH: `${read('GITHUB_PATH').replaceAll('\n', ':')}${process.env.PATH}`,
      HOME: temporary,
      CI: 'true',
      GITHUB_ACTION_PATH: resolve('.'),
      GITHUB_REF: 'refs/pull/1/merge',
      GITHUB_SHA: pull.head,
      RUNNER_TEMP: temporary,
      RUNNER_OS: process.platform === 'darwin' ? 'macOS' : 'Linux',
      RUNNER_ARCH: process.arch.toUpperCase(),
      ...env,
    }
    const status: number = await new Promise((done) => {
      execFile(shell, [...words, '-c', run], { cwd: pull.workspace, env: variables }, (error, out, err) => {
        log += out + err
        done(Number(error?.code ?? 0))
      })
    })
    code ||= status
  }
  return { code, log, summary: read('GITHUB_STEP_SUMMARY'), outputs: outputs() }
}

/** A Deployment and a Service that selects the pods with `selected`. */
export function application(name: string, selected: string = name): string {
  return `apiVersion: apps/v1
kind: Deployment
metadata: {name: ${name}, namespace: shop}
spec:
  selector: {matchLabels: {app: ${name}}}
  template:
    metadata: {labels: {app: ${name}}}
    spec: {containers: [{name: main, image: ${name}, ports: [{containerPort: 8080}]}]}
---
apiVersion: v1
kind: Service
metadata: {name: ${name}, namespace: shop}
spec: {selector: {app: ${selected}}, ports: [{port: 80, targetPort: 8080}]}
`
}
