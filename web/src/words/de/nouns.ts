/** Singular and plural forms. */
export const nouns = {
  account: ['Konto', 'Konten'],
  change: ['Änderung', 'Änderungen'],
  disk: ['Datenträger', 'Datenträger'],
  download: ['Download', 'Downloads'],
  file: ['Datei', 'Dateien'],
  folder: ['Ordner', 'Ordner'],
  item: ['Element', 'Elemente'],
  member: ['Mitglied', 'Mitglieder'],
  name: ['Name', 'Namen'],
  node: ['Knoten', 'Knoten'],
  'open connection': ['offene Verbindung', 'offene Verbindungen'],
  other: ['weitere', 'weitere'],
  person: ['Person', 'Personen'],
  problem: ['Problem', 'Probleme'],
  'recovery code': ['Ersatzcode', 'Ersatzcodes'],
  version: ['Version', 'Versionen'],
} as const satisfies Record<string, readonly [string, string]>;
