// Imposes the security contexts of the Helm chart, as a container runtime does.
import { readFileSync } from 'node:fs'
import { parse } from 'yaml'
import { Confinement } from './confinement.ts'

/** This is what `RuntimeDefault` means with CRI-O. Like containerd's profile, it refuses io_uring. */
export const RUNTIME_PROFILE = '/usr/share/containers/seccomp.json'

interface ProfileRule {
  readonly action: string
  readonly names: readonly string[]
  readonly includes: { readonly caps?: readonly string[] }
}

/** Throws if a context has a field, or a value of one, that is not imposed here. */
export function confineAsPod(directory: string, statefulSet: string): Confinement {
  const { runAsUser, runAsGroup, fsGroup, ...fields } = securityContextIn(statefulSet)
  const pod = new Confinement(directory)
  pod.workingDirectory = mountPathIn(statefulSet, 'data')
  pod.settingsPath = `${mountPathIn(statefulSet, 'config')}/server.properties`
  pod.start = ['millrace', 'start', pod.settingsPath]
  pod.runAs(runAsUser, runAsGroup)
  pod.sandbox.mount(pod.data, pod.workingDirectory, false)
  // The kubelet leaves a volume to root, and opens it to the group.
  pod.sandbox.setUp(`chown 0:${fsGroup} ${pod.workingDirectory}`, `chmod 2775 ${pod.workingDirectory}`)
  pod.hideDevices()
  pod.makeReadOnly('/proc/sys', '/sys')
  for (const [name, value] of Object.entries(fields)) impose(pod, `${name}: ${JSON.stringify(value)}`)
  return pod
}

function impose(pod: Confinement, field: string): void {
  switch (field) {
    case 'allowPrivilegeEscalation: false':
      pod.privileges.push('--no-new-privs')
      break
    case 'capabilities: {"drop":["ALL"]}':
      pod.dropCapabilities()
      break
    case 'readOnlyRootFilesystem: true':
      pod.sandbox.makeRootReadOnly()
      break
    case 'seccompProfile: {"type":"RuntimeDefault"}':
      pod.allow(callsOfRuntime())
      // This is containerd's error. It is harder to cope with than CRI-O's ENOSYS.
      pod.error = 'EPERM'
      break
    case 'runAsNonRoot: true':
      if (pod.userId === 0) throw new Error('the kubelet would not start this pod as root')
      break
    // It only lets the kubelet skip files that have their group already.
    case 'fsGroupChangePolicy: "OnRootMismatch"':
      break
    default:
      throw new Error(`the test cannot impose ${field}`)
  }
}

/** Merges the pod's context and the container's. They have no template actions, so they parse without Helm. */
function securityContextIn(statefulSet: string) {
  const blocks = statefulSet.matchAll(/^( +)securityContext:\n((?:\1 .*\n)+)/gm)
  return Object.assign({}, ...Array.from(blocks, ([, , block]) => parse(block!)))
}

function mountPathIn(statefulSet: string, volume: string): string {
  return new RegExp(`name: ${volume}, mountPath: ([\\w/]+)`).exec(statefulSet)![1]!
}

/** Returns the calls that need no capability. Conditions on their arguments are left out. */
function callsOfRuntime(): string[] {
  const rules: ProfileRule[] = JSON.parse(readFileSync(RUNTIME_PROFILE, 'utf8')).syscalls
  return rules
    .filter(({ action, includes }) => action === 'SCMP_ACT_ALLOW' && includes.caps === undefined)
    .flatMap(({ names }) => names)
}
