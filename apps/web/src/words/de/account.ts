export default {
  Language: 'Sprache',
  'Applies to this browser only.': 'Gilt für diese Seite in diesem Browser.',
  'Third-party licences': 'In CloudSync steckt auch die Arbeit anderer',

  Profile: 'Profil',
  'You can always sign in as {login}, also if an administrator gives you another username.':
    'Du kannst dich immer als {login} anmelden, auch wenn du von der Verwaltung einen anderen Benutzernamen bekommst.',
  'Full name': 'Vollständiger Name',
  Email: 'E-Mail',
  'Profile saved.': 'Dein Profil ist gespeichert.',

  'Your files and everything you share.': 'Deine Dateien und alles, was du teilst.',
  '{used} stored. There is no limit.': '{used} gespeichert, ohne Obergrenze.',
  '{used} of {size} used, {free} free': '{used} von {size} belegt, {free} frei',
  'Calculating storage use…': 'Es wird zusammengezählt, was in deinen eigenen Dateien Platz belegt…',
  'Storage used by your files': 'Was in deinen eigenen Dateien Platz belegt',
  'Current files': 'Dateien, wie sie sind',
  'Only in old versions': 'Nur in alten Versionen',
  'Only in the trash': 'Nur im Papierkorb',
  'Removing old versions and emptying the trash would free up {size}.':
    'Ohne alte Versionen und Papierkorb wären {size} frei.',
  'View trash': 'Zum Papierkorb',

  Password: 'Passwort',
  'Changing your password signs you out everywhere else and revokes your keys and tokens.':
    'Mit einem neuen wirst du überall sonst abgemeldet, und deine Schlüssel und Token enden.',
  'Current password': 'Bisheriges Passwort',
  'New password': 'Neues Passwort',
  'Change password': 'Passwort ändern',
  'Password changed. You have been signed out everywhere else.':
    'Dein Passwort ist geändert. Überall sonst bist du jetzt abgemeldet.',

  Code: 'Code',
  'Two-factor authentication': 'Codes',
  'Require a code from your phone as well as your password to sign in.':
    'Wer dein Passwort kennt, braucht dann noch einen Code von deinem Telefon.',
  '2FA is on. {codes} left.': 'Codes sind eingeschaltet. Übrig: {codes}.',
  'To get new recovery codes, turn 2FA off and on again.':
    'Für neue Ersatzcodes schalte die Codes aus und wieder ein.',
  'Turn on 2FA': 'Codes einschalten',
  'Turn off 2FA': 'Codes ausschalten',
  'Turn off 2FA?': 'Codes ausschalten?',
  'Anyone with your password will be able to sign in.':
    'Danach genügt allein das Passwort, um hineinzukommen.',
  'Enter a code from your authenticator app, or a recovery code.':
    'Ein letzter aus deiner Authenticator-App oder ein Ersatzcode.',
  '2FA is off. You only need your password to sign in.':
    'Codes sind ausgeschaltet. Zum Anmelden genügt dein Passwort.',
  'Scan this with any authenticator app on your phone.':
    'Scanne das Bild mit einer Authenticator-App auf deinem Telefon. Jede ist geeignet.',
  'QR image for your authenticator app': 'QR-Code für die Authenticator-App',
  'Or enter this key manually': 'Oder tippe das dort ein',
  'Enter the six digits from your authenticator app.':
    'Die sechs Ziffern, die die Authenticator-App gerade zeigt.',
  '2FA is on': 'Codes sind eingeschaltet',
  'Keep these recovery codes somewhere you can reach without your phone. Each works once. They will not be shown again.':
    'Bewahre diese Ersatzcodes dort auf, wo du sie auch ohne Telefon findest. Jeder gilt einmal. Sie werden nur dieses eine Mal gezeigt.',
  'Recovery codes': 'Ersatzcodes',
  'Save as a file': 'Als Datei speichern',

  'Where you are signed in': 'Wo du angemeldet bist',
  'If you do not recognise a device, sign it out and change your password.':
    'Kennst du etwas davon nicht, melde es ab und ändere dein Passwort.',
  'This browser': 'Dieser Browser',
  'used today': 'heute benutzt',
  'used {time}': 'benutzt {time}',
  'Sign out {name}': '{name} abmelden',
  'Sign out everywhere else': 'Überall sonst abmelden',

  'Keys and tokens': 'Schlüssel für Programme',
  'Give phone apps, WebDAV drives, scripts and S3 clients their own credentials.':
    'Apps, WebDAV-Laufwerke, Skripte und alles, was S3 spricht, melden sich mit eigenen Schlüsseln an.',
  'S3 key': 'Schlüssel für S3',
  'API token': 'Token für Skripte',
  'Revoke {name}': '{name} beenden',
  'New S3 key': 'Neuer Schlüssel für S3',
  'New API token': 'Neues Token für Skripte',
  'Helps you remember what it is for.': 'Wofür es ist, damit du es wiedererkennst.',
  'Maximum access': 'Was es höchstens darf',
  'Same as my account': 'Alles, was ich darf',
  'In 90 days': 'In 90 Tagen',
  'Your new key': 'Dein neuer Schlüssel',
  'Access key': 'Schlüssel-ID (Access key)',
  'Secret key': 'Geheimer Schlüssel (Secret key)',
  'S3 access is not enabled on this cluster. An administrator can turn it on.':
    'Programme erreichen diesen Cluster noch nicht über S3. Das kann jemand aus der Verwaltung einschalten.',
  'Terminal commands': 'Zeilen für dein Terminal',
  'Your new token': 'Dein neues Token',
  Token: 'Token',
  'Try it in your terminal': 'Zum Ausprobieren im Terminal',
  'Copy it now. It is only shown once.': 'Kopiere es jetzt: Es wird nur dieses eine Mal gezeigt.',

  'Sign in': 'Anmelden',
  'Signing in…': 'Wird angemeldet…',
  'You were signed out. Your unsaved changes are still here.':
    'Du wurdest abgemeldet. Was du getippt hast, ist noch da.',
  'Sign in with your organisation': 'Über deine Organisation anmelden',
  'Enter the six digits from your authenticator app, or a recovery code.':
    'Die sechs Ziffern aus deiner Authenticator-App oder einer deiner Ersatzcodes.',
  'Your files on your own disks': 'Deine Dateien auf deinen eigenen Festplatten',
  'Choose your password': 'Wähle dein Passwort',
  'The password you signed in with was temporary.': 'Du hast dich mit einem vorläufigen Passwort angemeldet.',
  'Temporary password': 'Erstes Passwort',
  'Save and continue': 'Speichern und weiter',
  Welcome: 'Willkommen',
  'Choose a password. You will sign in as {login}.':
    'Wähle ein Passwort. Danach meldest du dich als {login} an.',
  'This link is incomplete': 'Dieser Link ist unvollständig',
  'Open the full invitation link, including everything after the #.':
    'Öffne die ganze Adresse deiner Einladung, mit allem hinter dem #.',
  'This invitation has already been used or has expired.':
    'Diese Einladung wurde schon benutzt oder ist abgelaufen.',
  'Sign in with your own password': 'Melde dich mit deinem eigenen Passwort an',

  'Someone shared this with you': 'Jemand teilt das mit dir',
  'Link unavailable': 'Link nicht verfügbar',
  'This link has expired or does not exist. Ask the sender for a new one.':
    'Dieser Link ist abgelaufen oder existiert nicht. Lass dir einen neuen schicken.',
  '{who} shared this with you': '{who} teilt das mit dir',
  'Open in browser': 'Im Browser öffnen',
  'Download all': 'Alles herunterladen',
  Notifications: 'Benachrichtigungen',
  'Get notified when someone shares a folder with you or changes one, even while CloudSync is closed.':
    'Erfahre, wenn jemand einen Ordner mit dir teilt oder darin etwas ändert, auch wenn CloudSync geschlossen ist.',
  'Notifications are on in this browser.': 'Benachrichtigungen sind in diesem Browser eingeschaltet.',
  'Notifications are off in this browser.': 'Benachrichtigungen sind in diesem Browser ausgeschaltet.',
  'Unfinished uploads': 'Unvollständige Uploads',
  'A file': 'Eine Datei',
  '{name} from {who}: {size}, last on {time}': '{name} von {who}: {size}, zuletzt {time}',
  'Discard them': 'Alle verwerfen',
  'Notifications are blocked. Allow them for this site in your browser settings.':
    'Benachrichtigungen sind blockiert. Erlaube sie für diese Website in den Browsereinstellungen.',
  'Your administrator has turned notifications off.':
    'Benachrichtigungen sind auf diesem Server deaktiviert.',
  'This browser cannot receive notifications here. They require HTTPS; on an iPhone or iPad, add CloudSync to the Home Screen first.':
    'Dieser Browser kann hier keine Benachrichtigungen empfangen. Dafür ist HTTPS nötig; auf iPhone und iPad musst du CloudSync zuerst zum Home-Bildschirm hinzufügen.',
  'Turn notifications on': 'Benachrichtigungen einschalten',
  'Turn notifications off': 'Benachrichtigungen ausschalten',
  'Your browser could not register with its push service. Check your connection and browser settings.':
    'Dein Browser konnte sich nicht bei seinem Push-Dienst anmelden. Prüfe die Verbindung und die Browsereinstellungen.',
  'Notifications are on in too many browsers. Sign out of one first.':
    'Benachrichtigungen sind in zu vielen Browsern eingeschaltet. Melde zuerst einen davon ab.',
  '{who} shared this folder with you': '{who} hat diesen Ordner mit dir geteilt',
  '{who} made changes in this folder': '{who} hat in diesem Ordner etwas geändert',
  Someone: 'Jemand',
  'Shared folder': 'Geteilter Ordner',
  'Forgot your password? An administrator can reset it.':
    'Passwort vergessen? Die Verwaltung kann es zurücksetzen.',
  'Your name (optional)': 'Dein Name (optional)',
  'Forgot your password?': 'Passwort vergessen?',
  'Enter your username or email address to get a link for choosing a new one.':
    'Gib deinen Benutzernamen oder deine E-Mail-Adresse ein. Du bekommst dann einen Link, mit dem du ein neues wählst.',
  'Username or email': 'Benutzername oder E-Mail',
  'Email me a link': 'Link anfordern',
  'Back to sign-in': 'Zurück zur Anmeldung',
  'Check your email': 'Sieh in dein Postfach',
  'If {login} belongs to an account with a confirmed address, you will get a link that works for one hour.':
    'Wenn {login} zu einem Konto mit bestätigter Adresse gehört, bekommst du einen Link, der eine Stunde gilt.',
  'If nothing arrives, look in your spam folder or ask an administrator.':
    'Kommt nichts an, sieh im Spam-Ordner nach oder wende dich an die Verwaltung.',
  'This changes the password of {login}. If somebody else has got in, change it again under Account, which signs out all other devices.':
    'Damit änderst du das Passwort von {login}. Hatte jemand anderes Zugang, ändere es danach unter „Konto“ noch einmal: Das meldet alle anderen Geräte ab.',
  'Your password has been changed.': 'Dein Passwort ist geändert.',
  'This link no longer works': 'Dieser Link gilt nicht mehr',
  'It has been used or has expired. You can ask for a new one.':
    'Er wurde schon benutzt oder ist abgelaufen. Du kannst einen neuen anfordern.',
  'Get a new link': 'Neuen Link anfordern',
  'Open the full link from the email, including everything after the #.':
    'Öffne den ganzen Link aus der E-Mail, mit allem hinter dem #.',
  'Address confirmed': 'Adresse bestätigt',
  'Others can now find you by {email}, and you can reset your password with it.':
    'Andere finden dich jetzt unter {email}, und du kannst damit dein Passwort zurücksetzen.',
  'It has expired, or was meant for another account than {login}. Send a new one from your account page.':
    'Er ist abgelaufen oder war nicht für {login} bestimmt. Auf deiner Kontoseite kannst du einen neuen anfordern.',
  'Go to your account': 'Zu deinem Konto',
  '{who} invited you': '{who} hat dich eingeladen',
  'Waiting for you': 'Das wartet auf dich',
  'and {count} more': 'und {count} weitere',
  'You are signed in as {login}. Continuing switches to the new account.':
    'Du bist als {login} angemeldet. Wenn du fortfährst, wechselst du zum neuen Konto.',
  'Send a confirmation link': 'Bestätigungslink senden',
  'A link was sent to {email}. Open it to confirm the address.':
    'Ein Link wurde an {email} gesendet. Öffne ihn, um die Adresse zu bestätigen.',
  'Confirmed. Others can find you by this address.': 'Bestätigt. Andere finden dich unter dieser Adresse.',
  'Not confirmed yet. Until it is, nobody finds you by it, and it cannot reset your password.':
    'Noch nicht bestätigt. Bis dahin findet dich niemand unter dieser Adresse, und du kannst damit dein Passwort nicht zurücksetzen.',
  'Not confirmed yet. Ask an administrator to confirm it, so that others can find you by it.':
    'Noch nicht bestätigt. Bitte die Verwaltung darum, damit dich andere unter dieser Adresse finden.',
  'The email could not be sent. Check the address, or ask an administrator.':
    'Die E-Mail konnte nicht gesendet werden. Prüfe die Adresse oder wende dich an die Verwaltung.',
  // Export
  'Your data': 'Deine Daten',
  'A ZIP archive with your account data, files, older versions, trash and comments.':
    'Ein ZIP-Archiv mit deinen Kontodaten, Dateien, älteren Versionen, dem Papierkorb und Kommentaren.',
  'Download all your data': 'Alle deine Daten herunterladen',
  'Only this folder': 'Nur dieser Ordner',
  'For example /Notes. Leave it empty for all your files.':
    'Zum Beispiel /Notizen. Leer lassen für alle deine Dateien.',
  'What it opens': 'Was es öffnet',
  'Only my files': 'Nur meine Dateien',
  'My whole account': 'Mein ganzes Konto',
  'opens your whole account': 'öffnet dein ganzes Konto',
  'Keep them working': 'Weiter gelten lassen',
  'End devices and keys, pause links, keep shares':
    'Geräte und Schlüssel beenden, Links pausieren, Freigaben behalten',
  'End them all': 'Alle beenden',
  'It has made {names}.': 'Damit wurde erstellt: {names}.',
  'Its devices, keys, links and shares': 'Seine Geräte, Schlüssel, Links und Freigaben',
  'Invited people keep their accounts until an administrator disables them.':
    'Eingeladene behalten ihr Konto, bis die Verwaltung es sperrt.',
  'New app password': 'Neues App-Passwort',
  'Your new app password': 'Dein neues App-Passwort',
  'WebDAV address': 'WebDAV-Adresse',
  'App password': 'App-Passwort',
  'In the Nextcloud app on your phone, scan this code to sign in.':
    'Scanne diesen Code mit der Nextcloud-App auf deinem Telefon, um dich anzumelden.',
  'Sign-in code for the Nextcloud app': 'Anmeldecode für die Nextcloud-App',
  'Set up two-factor authentication': 'Anmeldung mit Codes einrichten',
  'Your organisation requires a code from your phone as well as your password. Your files are waiting until you have set that up.':
    'Deine Organisation verlangt neben dem Passwort einen Code von deinem Telefon. Deine Dateien warten, bis du das eingerichtet hast.',
  'Set up an authenticator': 'Authenticator einrichten',
  'Programs that use it stop working. This cannot be undone.':
    'Programme, die diesen Zugang nutzen, funktionieren dann nicht mehr. Das lässt sich nicht rückgängig machen.',
};
