/** Recognizes a shell prompt or a Markdown code fence around pasted output. */
const shellLine =
  /^(?:```|[$%❯➜](?: |$)|PS [A-Z/][^>]{0,200}>|(?:\([\w.-]+\) )?\[?[\w.-]{1,64}@[\w.-]{1,128}(?::[~/][^\s$#]{0,200}| [^\s\]]{1,200}[\] ])?[$#%](?: |$))/

export function isShellLine(line: string): boolean {
  return shellLine.test(line)
}
