export default {
  Photos: 'Fotos',
  'Photos in {folder}': 'Fotos in {folder}',
  'Photos in this folder': 'Fotos in diesem Ordner',
  'Reading dates…': 'Aufnahmedaten werden gelesen…',
  'No photos yet': 'Noch keine Fotos',
  'Photos and videos from all subfolders appear here, by the date they were taken.':
    'Fotos und Videos aus allen Unterordnern erscheinen hier, nach Aufnahmedatum sortiert.',
  'Go to month': 'Zum Monat springen',
  Timeline: 'Zeitleiste',
  'Back to photos': 'Zurück zu den Fotos',
  'Open its folder': 'Zugehörigen Ordner öffnen',

  'Back up photos': 'Fotos sichern',
  'Photos to back up': 'Zu sichernde Fotos',
  'Back up now?': 'Jetzt sichern?',
  'The data saver is on. This may upload up to {size}.':
    'Der Datensparmodus ist an. Es werden bis zu {size} hochgeladen.',
  'New: {count}': 'Neu: {count}',
  'Duplicates skipped: {count}': 'Übersprungene Duplikate: {count}',
  '{files} left to check': 'noch {files} zu prüfen',
  '{files} not backed up: choose them again': '{files} nicht gesichert: Wähle sie noch einmal aus',
  'Stop checking': 'Prüfung beenden',
  'The photos could not be checked. Reload the page.':
    'Die Fotos konnten nicht geprüft werden. Lade die Seite neu.',

  'Offline files': 'Offline-Dateien',
  'Keep offline': 'Offline behalten',
  'Remove from this device': 'Von diesem Gerät entfernen',
  'Available offline': 'Offline verfügbar',
  'Available offline: {name} ({size})': 'Offline verfügbar: {name} ({size})',
  'Downloading {name}…': 'Wird heruntergeladen: {name}',
  'Downloading: {part} of {all}': 'Wird heruntergeladen: {part} von {all}',
  'Not downloaded': 'Nicht heruntergeladen',
  'as of {time}': 'Stand: {time}',
  '{size} on this device': '{size} auf diesem Gerät',
  'Update now': 'Jetzt aktualisieren',
  'Nothing is kept offline': 'Keine Offline-Dateien',
  'Choose “Keep offline” in the menu of a file or folder to open it without a connection.':
    'Wähle „Offline behalten“ im Menü einer Datei oder eines Ordners, um auch ohne Verbindung darauf zuzugreifen.',
  'This browser cannot keep files here. That needs HTTPS, and a window that is not private.':
    'Dieser Browser kann hier keine Dateien behalten. Dafür braucht es HTTPS und ein Fenster, das nicht privat ist.',
  'It was deleted, or is no longer shared with you.':
    'Das wurde gelöscht oder ist nicht mehr mit dir geteilt.',
  'You can keep {items} offline. Keep their folder instead.':
    'Du kannst {items} offline behalten. Behalte stattdessen ihren Ordner.',
  'A folder that is kept offline can have {files}. Choose its subfolders instead.':
    'Ein Offline-Ordner kann höchstens {files} enthalten. Wähle stattdessen seine Unterordner.',
  'This needs {size}, but the browser has only {free} left. Free some space on this device.':
    'Das braucht {size}, aber der Browser hat nur noch {free}. Schaffe Platz auf diesem Gerät.',
  'The browser has no space left. Free some space on this device.':
    'Der Browser hat keinen Platz mehr. Schaffe Platz auf diesem Gerät.',
  'Recovered offline files': 'Gerettete Offline-Dateien',
  'The server was restored from a backup. What it had lost ({files}) is now in {folder}.':
    'Der Server wurde aus einer Sicherung wiederhergestellt. Was ihm fehlte ({files}), liegt jetzt in {folder}.',
  'Your offline files were removed, but you are still signed in.':
    'Deine Offline-Dateien wurden entfernt, aber du bist noch angemeldet.',

  'Data saver': 'Datensparmodus',
  'Shows smaller pictures, loads nothing in advance, and updates offline files only when you ask. Applies to this browser only.':
    'Zeigt kleinere Bilder, lädt nichts im Voraus und aktualisiert Offline-Dateien nur auf Wunsch. Gilt nur für diesen Browser.',
  'As set in the browser': 'Wie im Browser eingestellt',
  'Save data': 'Daten sparen',
  'Do not save data': 'Keine Daten sparen',
  'This large folder is shown in part, to save data.':
    'Um Daten zu sparen, siehst du nur einen Teil dieses Ordners.',
  'Load all': 'Alle laden',
};
