/** Recognizes command output, such as a kubectl error, that was saved in place of objects. */

/** Describes text that is not a manifest. `isError` means that it is the error output of a command, so the objects are missing. */
export type RecognizedText = { readonly message: string; readonly isError: boolean }

/** The most characters of an error to quote. */
const maxShown = 200

const kubectlError =
  /^(?:Error from server\b|error: |Error: |Unable to connect to the server|The connection to the server |E\d{4} \d\d:)/
const remedies = [
  { sign: /\(Forbidden\)|\(Unauthorized\)|must be logged in/, remedy: 'run the command as a user who may read them' },
  {
    sign: /^Unable to connect|^The connection to|connection refused|i\/o timeout/,
    remedy: 'run the command again where the cluster can be reached',
  },
  { sign: /\(NotFound\)/, remedy: 'check the names in the command, and run it again' },
]

/** Examines only the first line, and returns undefined if it is not recognized. */
export function recognizeText(text: string): RecognizedText | undefined {
  const [line = ''] = text
    .slice(0, 4000)
    .trimStart()
    .split(/[\r\n]/, 1)
  if (kubectlError.test(line)) {
    const remedy = remedies.find(({ sign }) => sign.test(line))?.remedy ?? 'run the command again'
    return {
      message: `it contains a kubectl error (${JSON.stringify(line.length > maxShown ? `${line.slice(0, maxShown)}…` : line)}), not the objects; ${remedy}`,
      isError: true,
    }
  }
  const what = sorts.find(({ sign }) => sign.test(line))
  return what === undefined ? undefined : { message: what.message, isError: false }
}

const sorts = [
  {
    sign: /^No resources found\b/,
    message: 'kubectl found no objects; check the namespace (-A selects all), and run the command again',
  },
  {
    sign: /^(?:NAMESPACE {2,})?NAME {2,}[A-Z]/,
    message: 'it is a kubectl table, not the objects; run the command again with -o yaml or -o json',
  },
  {
    sign: /^Name: {2,}\S/,
    message: 'it is the output of kubectl describe, not the objects; export them with kubectl get -o yaml',
  },
  {
    sign: /^<(?:!doctype\b|html\b|head\b|\?xml\b)/i,
    message: 'it is a web page (HTML) or XML, not objects; check the download URL, which may require a login',
  },
] as const

/** How a table, a description, a list without kinds and Cilium's own listing show the pods that a policy selects. */
const signsOfPolicies = [
  /^(?:NAMESPACE +)?NAME +POD-SELECTOR /m,
  /^Name: {2,}\S[\s\S]*^ +(?:PodSelector|Endpoint Selector):/m,
  /^\W*items"?:[\s\S]*\b(?:pod|endpoint)Selector"?:/m,
  /^\[\s*\{\s*"endpointSelector":/m,
]

/** Whether the output of a command lists policies, in a form that is not their objects. */
export function showsPolicies(text: string): boolean {
  return signsOfPolicies.some((sign) => sign.test(text))
}
