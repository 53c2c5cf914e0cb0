export default {
  'Team folders': 'Teamordner',
  'Service accounts': 'Dienstkonten',
  Rules: 'Regeln',
  Directory: 'Verzeichnis',
  Anything: 'Alles',
  'First day': 'Erster Tag',
  'Search for a username, a folder or a network address. Choose the kind of event under “What”.':
    'Suche nach einem Benutzernamen, einem Ordner oder einer Netzadresse. Die Art des Ereignisses wählst du unter „Was“.',
  'Allow removals for an hour?': 'Deaktivierungen für eine Stunde erlauben?',
  'Directories and lists can then disable any number of people. Check first that these people have really left.':
    'Verzeichnisse und Listen können dann beliebig viele Personen deaktivieren. Prüfe zuerst, ob diese wirklich gegangen sind.',
  'Allow removals': 'Deaktivierungen erlauben',
  'Removals are allowed for an hour. Import the list or read the directory again.':
    'Deaktivierungen sind für eine Stunde erlaubt. Importiere die Liste oder lies das Verzeichnis noch einmal.',
  'Mass removals': 'Massenhafte Deaktivierung',
  'If many people leave at once, a directory suspends them and raises an alarm, and a list is refused. The limit is under “Rules”.':
    'Gehen viele Personen auf einmal, sperrt ein Verzeichnis sie und schlägt Alarm, und eine Liste wird abgewiesen. Die Grenze steht unter „Regeln“.',
  'Many people have left at once': 'Viele Personen sind auf einmal gegangen',
  'More people have left in an hour than the rules expect. Those from a directory are suspended until it has them again. Those from a list can still sign in.':
    'In einer Stunde sind mehr Personen gegangen, als die Regeln erwarten. Wer aus einem Verzeichnis kommt, ist gesperrt, bis es die Person wieder führt. Wer aus einer Liste kommt, kann sich weiter anmelden.',
  'LDAP or Active Directory': 'LDAP oder Active Directory',
  'People and groups are read from it regularly. Whoever leaves it is disabled, never deleted.':
    'Personen und Gruppen werden regelmäßig daraus gelesen. Wer dort fehlt, wird deaktiviert, aber nie gelöscht.',
  'Not set up. To connect one, add an [ldap] table to the configuration of every meta node.':
    'Nicht eingerichtet. Ergänze dafür die Konfiguration jedes Meta-Knotens um eine Tabelle [ldap].',
  'It has not been read completely yet.': 'Es wurde noch nie vollständig gelesen.',
  'Last read: {time} ({summary})': 'Zuletzt gelesen: {time} ({summary})',
  'The last attempt failed: {failure}': 'Der letzte Versuch ist gescheitert: {failure}',
  'These entries were left out:': 'Diese Einträge wurden ausgelassen:',
  'Read now': 'Jetzt lesen',
  'An identity provider such as Entra ID or Okta sends changes as they happen. Give it this address and a token.':
    'Ein Identitätsanbieter wie Entra ID oder Okta meldet Änderungen sofort. Gib ihm diese Adresse und ein Token.',
  'SCIM address': 'SCIM-Adresse',
  'New SCIM token': 'Neues SCIM-Token',
  'Revoked the link to {name}.': 'Der Link zu {name} ist widerrufen.',
  'Revoke the link to {name}?': 'Den Link zu {name} widerrufen?',
  'It stops working at once, also on pages that are open. This cannot be undone.':
    'Er funktioniert sofort nicht mehr, auch auf geöffneten Seiten. Das lässt sich nicht rückgängig machen.',
  Revoke: 'Widerrufen',
  Ended: 'Beendet',
  'made by {who}, {time}': 'erstellt von {who}, {time}',
  'with a password': 'mit Passwort',
  'Search by item or username': 'Nach Element oder Benutzername suchen',
  'No links found': 'Keine Links gefunden',
  'Public links, file requests and single files that are shared appear here.':
    'Hier erscheinen öffentliche Links, Dateianfragen und einzeln geteilte Dateien.',
  'Lowercase letters, digits and - _ . @ +.': 'Kleinbuchstaben, Ziffern und - _ . @ +.',
  Guests: 'Gäste',
  Import: 'Importieren',
  'Search for the start of a name, a username or an address.':
    'Suche nach dem Anfang eines Namens, eines Benutzernamens oder einer Adresse.',
  'Rename the group {name}': 'Die Gruppe {name} umbenennen',
  'Rename the team folder {name}': 'Den Teamordner {name} umbenennen',
  'Members who have renamed the folder themselves keep their name for it.':
    'Mitglieder, die den Ordner selbst umbenannt haben, behalten ihren Namen dafür.',
  'They will be signed out everywhere immediately and cannot sign back in. Their links and file requests stop working. Their files stay, and you can hand them over later.':
    'Sie werden sofort überall abgemeldet und können sich nicht mehr anmelden. Ihre Links und Dateianfragen funktionieren nicht mehr. Ihre Dateien bleiben, und du kannst sie später übergeben.',
  'From an imported list': 'Aus einer importierten Liste',
  'From your identity provider (SCIM)': 'Von deinem Identitätsanbieter (SCIM)',
  'From your directory (LDAP)': 'Aus deinem Verzeichnis (LDAP)',
  'Handed over a person’s files': 'Hat die Dateien einer Person übergeben',
  'Changed a username': 'Hat einen Benutzernamen geändert',
  'Allowed removals by a directory': 'Hat einem Verzeichnis Deaktivierungen erlaubt',
  'Raised an alarm over many leavers': 'Hat wegen vieler Abgänge Alarm geschlagen',
  'Paused removals by a directory': 'Hat Deaktivierungen durch ein Verzeichnis angehalten',
  'Changed a group': 'Hat eine Gruppe geändert',
  'Resumed a link': 'Hat einen Link wieder aktiviert',
  'Changed a link': 'Hat einen Link geändert',
  'Changed the rules': 'Hat die Regeln geändert',
  'Change username': 'Benutzernamen ändern',
  'Send a welcome email': 'Willkommens-E-Mail senden',
  'Hand over files': 'Dateien übergeben',
  'First steps': 'Erste Schritte',
  'Hide the first steps': 'Erste Schritte ausblenden',
  'Add people': 'Personen hinzufügen',
  'Create accounts or import a list': 'Konten erstellen oder eine Liste importieren',
  'Set up email': 'E-Mail einrichten',
  'For welcomes and forgotten passwords. In the configuration:':
    'Für Begrüßungen und vergessene Passwörter. In der Konfiguration:',
  'A continuous copy in another place:': 'Eine laufende Kopie an einem anderen Ort:',
  'Keep a copy of the key': 'Eine Kopie des Schlüssels aufbewahren',
  'Without it, nothing can be decrypted. Only you can tell whether you have one:':
    'Ohne ihn lässt sich nichts entschlüsseln. Ob du eine hast, weißt nur du:',
  'Import people': 'Personen importieren',
  'Send each new person a welcome email': 'Jeder neuen Person eine Willkommens-E-Mail senden',
  'It has a link for choosing a password. Otherwise you download their first passwords.':
    'Sie enthält einen Link zur Wahl eines Passworts. Andernfalls lädst du die ersten Passwörter herunter.',
  'Email is not set up, so you download their first passwords.':
    'E-Mail ist nicht eingerichtet, daher lädst du die ersten Passwörter herunter.',
  'The list is complete': 'Die Liste ist vollständig',
  'Whoever came from an earlier list and is missing from this one is disabled.':
    'Wer aus einer früheren Liste stammt und in dieser fehlt, wird deaktiviert.',
  Preview: 'Vorschau',
  'This list changes nothing.': 'Diese Liste ändert nichts.',
  'To create and welcome by email: {accounts}': 'Zu erstellen und per E-Mail zu begrüßen: {accounts}',
  'To create: {accounts}': 'Zu erstellen: {accounts}',
  'no storage limit': 'keine Speichergrenze',
  'storage limit {size}': 'Speichergrenze {size}',
  'To disable and sign out: {accounts}': 'Zu deaktivieren und abzumelden: {accounts}',
  'Check these first:': 'Das sollte zuerst geprüft werden:',
  'These will be left out:': 'Das wird ausgelassen:',
  'Importing… Keep this page open.': 'Der Import läuft … Lass diese Seite geöffnet.',
  Back: 'Zurück',
  'Nothing was imported. Correct the list and try again:':
    'Nichts wurde importiert. Korrigiere die Liste und versuche es noch einmal:',
  'Close without the passwords?': 'Ohne die Passwörter schließen?',
  'They cannot be shown again. You would have to reset each one.':
    'Sie lassen sich nicht noch einmal anzeigen. Du müsstest jedes einzeln zurücksetzen.',
  'Discard the passwords': 'Passwörter verwerfen',
  'Import finished': 'Import abgeschlossen',
  'Created: {created}. Updated: {changed}. Disabled: {disabled}.':
    'Erstellt: {created}. Aktualisiert: {changed}. Deaktiviert: {disabled}.',
  'Welcome emails sent: {count}.': 'Gesendete Willkommens-E-Mails: {count}.',
  'This did not work:': 'Das hat nicht geklappt:',
  'Download the first passwords of {accounts} now, and give each person theirs. They are shown only once.':
    'Lade jetzt die ersten Passwörter für {accounts} herunter und gib jeder Person ihres. Sie werden nur einmal angeboten.',
  'Download passwords': 'Passwörter laden',
  'Paste a list from a spreadsheet': 'Liste aus einer Tabelle einfügen',
  'The first line names the columns: login, and any of name, email, quota and state.':
    'Die erste Zeile nennt die Spalten: login und nach Wahl name, email, quota und state.',
  'Choose a CSV file': 'CSV-Datei wählen',
  'New service account': 'Neues Dienstkonto',
  Application: 'Anwendung',
  'Token for the API and WebDAV': 'Token für die API und WebDAV',
  'New key or token': 'Neuer Schlüssel oder neues Token',
  Kind: 'Art',
  'Make {name} a team folder': '{name} zum Teamordner machen',
  'New team folder': 'Neuer Teamordner',
  'Create team folder': 'Teamordner erstellen',
  'The organisation becomes its owner. Its members stay, and its former owner manages it unless they are disabled.':
    'Er gehört dann der Organisation. Seine Mitglieder bleiben, und wem er bisher gehörte, leitet ihn, sofern das Konto nicht deaktiviert ist.',
  'Members, who can edit': 'Mitglieder, die bearbeiten können',
  'Managers, who can also share': 'Leitung, die auch teilen kann',
  'Search team folders': 'Teamordner suchen',
  'No team folders found': 'Keine Teamordner gefunden',
  'A team folder belongs to the organisation, so it stays when people leave.':
    'Ein Teamordner gehört der Organisation und bleibt daher, wenn Personen gehen.',
  'Search service accounts': 'Dienstkonten suchen',
  'No service accounts found': 'Keine Dienstkonten gefunden',
  'A service account owns the keys and buckets of an application, so they stay when people leave.':
    'Einem Dienstkonto gehören die Schlüssel und Buckets einer Anwendung. So bleiben sie, wenn Personen gehen.',
  'Last signed in: {time}': 'Zuletzt angemeldet: {time}',
  '2FA is off': 'Codes sind ausgeschaltet',
  'Team folder': 'Teamordner',
  Manage: 'Verwalten',
  'The folder appears in their files. Those who can edit and share are its managers.':
    'Der Ordner erscheint in ihren Dateien. Wer bearbeiten und teilen kann, leitet ihn.',
  'They stop working while the account is disabled.':
    'Sie funktionieren nicht, solange das Konto deaktiviert ist.',
  None: 'Keine',
  Owns: 'Besitz',
  'Shared folders and buckets, besides their own files.':
    'Geteilte Ordner und Buckets, neben den eigenen Dateien.',
  Bucket: 'Bucket',
  'Make it a team folder': 'Zum Teamordner machen',
  'Can reach': 'Zugriff',
  'What others have shared, directly or through a group.':
    'Was andere geteilt haben, direkt oder über eine Gruppe.',
  'Owner: {who}': 'Gehört {who}',
  Devices: 'Geräte',
  'The application uses these. Nobody signs in to this account.':
    'Die Anwendung benutzt sie. An diesem Konto meldet sich niemand an.',
  'Sign out a device that was lost. The others stay signed in.':
    'Melde ein verlorenes Gerät ab. Die anderen bleiben angemeldet.',
  'The device is signed out, but these could not be ended:':
    'Das Gerät ist abgemeldet, aber das ließ sich nicht beenden:',
  'Erased {who}.': 'Getilgt: {who}.',
  'Erase {who}?': '{who} tilgen?',
  'Erase forever': 'Für immer tilgen',
  'The account and all its files, versions and trash are destroyed. This cannot be undone.':
    'Das Konto wird mit allen Dateien, Versionen und dem Papierkorb vernichtet. Das lässt sich nicht rückgängig machen.',
  'These go too, also for their members:': 'Das verschwindet ebenfalls, auch für die Mitglieder:',
  'This cannot be erased now:': 'Das lässt sich jetzt nicht tilgen:',
  'Type {name} to confirm': 'Gib zur Bestätigung {name} ein',
  'Export the data of {who}': 'Die Daten von {who} exportieren',
  'You get a ZIP archive with their account data, files, older versions, trash and comments. For this, you may read their files for one hour.':
    'Du bekommst ein ZIP-Archiv mit Kontodaten, Dateien, älteren Versionen, Papierkorb und Kommentaren. Dafür darfst du die Dateien eine Stunde lang lesen.',
  '{who} is disabled. Handed over to {heir}: {folders}.':
    '{who} ist deaktiviert. An {heir} übergeben: {folders}.',
  'Hand over': 'Übergeben',
  'Disable and hand over': 'Deaktivieren und übergeben',
  'Hand over the files of {who}': 'Die Dateien von {who} übergeben',
  'They will be signed out everywhere immediately and cannot sign back in.':
    'Die Person wird sofort überall abgemeldet und kann sich nicht mehr anmelden.',
  'Successor (optional)': 'Nachfolge (optional)',
  Successor: 'Nachfolge',
  'All of the owner’s files': 'Alle Dateien des Eigentümers',
  'Their own files': 'Die eigenen Dateien',
  'Their own files ({size})': 'Die eigenen Dateien ({size})',
  'The successor becomes the owner of these, but not of all that is in the trash. Members keep their access.':
    'Das geht an die Nachfolge über, aber nicht alles im Papierkorb. Mitglieder behalten ihren Zugriff.',
  'Single files': 'Einzelne Dateien',
  'Others have shared them with this person alone.': 'Andere haben sie nur mit dieser Person geteilt.',
  'Without a successor, these stay with the disabled account. Members keep their access.':
    'Ohne Nachfolge bleibt das beim deaktivierten Konto. Mitglieder behalten ihren Zugriff.',
  'Their links, file requests and shares of single files stop working:':
    'Diese Links, Dateianfragen und Freigaben einzelner Dateien funktionieren dann nicht mehr:',
  'Including those that it is in through another group.':
    'Auch solche, denen das Konto über eine andere Gruppe angehört.',
  'Legal hold on {who}': 'Aufbewahrungssperre für {who}',
  'Place the hold': 'Sperre verhängen',
  'Until the hold is lifted, nothing that this account owns can be deleted forever.':
    'Bis die Sperre aufgehoben ist, lässt sich nichts, was diesem Konto gehört, endgültig löschen.',
  Reason: 'Grund',
  'It is recorded in the audit log.': 'Er wird im Protokoll festgehalten.',
  'The hold is lifted.': 'Die Sperre ist aufgehoben.',
  'Lift the hold {name}?': 'Die Sperre {name} aufheben?',
  'What only this hold has kept can then be deleted forever.':
    'Was nur diese Sperre bewahrt hat, lässt sich dann endgültig löschen.',
  Lift: 'Aufheben',
  'Legal holds': 'Aufbewahrungssperren',
  'While there is one, nothing here is deleted forever.':
    'Solange eine besteht, wird hier nichts endgültig gelöscht.',
  'Place a hold…': 'Sperre verhängen …',
  Data: 'Daten',
  'Each of these is recorded in the audit log.': 'All das wird im Protokoll festgehalten.',
  'Rewind…': 'Zurückspulen …',
  'Export…': 'Exportieren …',
  'Erase…': 'Tilgen …',
  'Change the username of {who}': 'Den Benutzernamen von {who} ändern',
  'They sign in with it. Their files, shares and devices stay as they are.':
    'Damit meldet sich die Person an. Ihre Dateien, Freigaben und Geräte bleiben, wie sie sind.',
  'The rewind of {changes} has started.': 'Das Zurückspulen von {changes} hat begonnen.',
  'Rewind the files of {who}': 'Die Dateien von {who} zurückspulen',
  'Start the rewind': 'Zurückspulen starten',
  'Count the changes': 'Änderungen zählen',
  'Undo everybody’s changes after': 'Die Änderungen aller rückgängig machen nach',
  'Nothing has changed since then.': 'Seitdem hat sich nichts geändert.',
  'This undoes {changes}.': 'Das macht {changes} rückgängig.',
  'The mail server has accepted the email to {email}.':
    'Der Mailserver hat die E-Mail an {email} angenommen.',
  'Send email': 'E-Mail senden',
  '{email} is told how to sign in, with a link for choosing a password if they need one.':
    '{email} erfährt, wie die Anmeldung geht, und bekommt bei Bedarf einen Link zur Wahl eines Passworts.',
  'Every member': 'Jedes Mitglied',
  'Only some groups, or nobody': 'Nur bestimmte Gruppen oder niemand',
  'Allowed groups': 'Erlaubte Gruppen',
  'Without a group, nobody may.': 'Ohne eine Gruppe darf es niemand.',
  'Add a group…': 'Gruppe hinzufügen …',
  'Public links': 'Öffentliche Links',
  'These rules also hold for the links that exist already.':
    'Diese Regeln gelten auch für Links, die es schon gibt.',
  'Who may make public links': 'Wer öffentliche Links erstellen darf',
  'Require a password for links': 'Passwort für Links verlangen',
  'Days that a link lasts at most': 'Tage, die ein Link höchstens gilt',
  'Forbid public S3 buckets and objects': 'Öffentliche S3-Buckets und -Objekte verbieten',
  'Those who were invited already keep their accounts.': 'Wer schon eingeladen wurde, behält sein Konto.',
  'Who may invite guests': 'Wer Gäste einladen darf',
  'Signing in': 'Anmeldung',
  'Require two-factor authentication': 'Anmeldung mit Codes verlangen',
  'Whoever lacks it must set up an authenticator before anything else works.':
    'Wem sie fehlt, muss erst einen Authenticator einrichten, bevor etwas anderes geht.',
  'Allow only single sign-on': 'Nur Single Sign-on erlauben',
  'Members sign in through your identity provider.':
    'Mitglieder melden sich über deinen Identitätsanbieter an.',
  Accounts: 'Konten',
  'Default storage limit in GB': 'Übliche Speichergrenze in GB',
  'For members without a limit of their own. Leave blank for none.':
    'Für Mitglieder ohne eigene Grenze. Leer lassen für keine.',
  'People that a directory or list may disable in an hour':
    'Personen, die ein Verzeichnis oder eine Liste pro Stunde deaktivieren darf',
  'Beyond this, it pauses until you allow more. Leave blank for 20.':
    'Danach wird angehalten, bis du mehr erlaubst. Leer lassen für 20.',
  Exceptions: 'Ausnahmen',
  'No rule applies to the members of these groups.': 'Für die Mitglieder dieser Gruppen gilt keine Regel.',
  'Exempt groups': 'Ausgenommene Gruppen',
  'Review and save': 'Prüfen und speichern',
  'The rules are saved, and hold from now on.': 'Die Regeln sind gespeichert und gelten ab jetzt.',
  'Save these rules?': 'Diese Regeln speichern?',
  'Save rules': 'Regeln speichern',
  'Links that stop working at once: {count}': 'Links, die sofort nicht mehr funktionieren: {count}',
  'Links that end sooner: {count}': 'Links, die früher enden: {count}',
  'People whose devices stop until they set up an authenticator: {count}':
    'Personen, deren Geräte ruhen, bis sie einen Authenticator einrichten: {count}',
  'People whose devices stop until they use single sign-on: {count}':
    'Personen, deren Geräte ruhen, bis sie Single Sign-on nutzen: {count}',
  'People who can no longer invite guests: {count}':
    'Personen, die keine Gäste mehr einladen können: {count}',
  'Buckets that stop being public: {count}': 'Buckets, die nicht mehr öffentlich sind: {count}',
  'People whose storage limit changes: {count}': 'Personen, deren Speichergrenze sich ändert: {count}',
  'No link, bucket or person is affected right now.':
    'Zurzeit ist kein Link, kein Bucket und keine Person betroffen.',
  'You are one of them, so this page stops working until you have done so.':
    'Du gehörst dazu. Diese Seite funktioniert erst wieder, wenn du das erledigt hast.',
  'To update: {accounts}': 'Zu aktualisieren: {accounts}',
  'no name': 'kein Name',
  'no email address': 'keine E-Mail-Adresse',
  'can sign in': 'kann sich anmelden',
  'cannot sign in': 'kann sich nicht anmelden',
};
