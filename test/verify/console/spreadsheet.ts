// Opens an export in LibreOffice Calc, which is told to evaluate formulas.
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { runToEnd } from '../../kit/run.ts'
import { type Report, requirePrograms } from '../lib/verify.ts'

export async function checkInSpreadsheet(csv: string, { directory, check }: Report): Promise<void> {
  requirePrograms('soffice')
  // The added formula shows that this import does evaluate one.
  writeFileSync(join(directory, 'export.csv'), `${csv}=6*7\r\n`)
  for (const separator of [',', ';']) {
    const filter = `--infilter=CSV:${separator.charCodeAt(0)},34,76,1,,0,false,true,false,false,false,0,true`
    const profile = `-env:UserInstallation=file://${directory}/office`
    await runToEnd(['soffice', profile, '--headless', filter, '--convert-to', 'fods', 'export.csv'], { cwd: directory })
    const sheet = readFileSync(join(directory, 'export.fods'), 'utf8')
    const formulas = sheet.match(/(?<=table:formula=")[^"]*/g)
    check(
      `${formulas}` === 'of:=6*7' && sheet.includes('HYPERLINK'),
      `split at '${separator}', Calc evaluates only the added formula: ${formulas}`,
    )
  }
}
