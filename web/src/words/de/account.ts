export default {
  Language: 'Sprache',
  'Of this page, in this browser.': 'Gilt für diese Seite in diesem Browser.',
  'CloudSync is made with the work of others': 'In CloudSync steckt auch die Arbeit anderer',

  Profile: 'Profil',
  'You sign in as {login}. That name stays for ever.':
    'Du meldest dich als {login} an. Dieser Name bleibt für immer.',
  'Full name': 'Vollständiger Name',
  'E-mail': 'E-Mail',
  'Your profile is saved.': 'Dein Profil ist gespeichert.',

  'Your files, and what you share.': 'Deine Dateien und alles, was du teilst.',
  '{used} stored. There is no limit.': '{used} gespeichert, ohne Obergrenze.',
  '{used} of {size} used, {free} free': '{used} von {size} belegt, {free} frei',
  'Adding up what takes room in your own files…':
    'Es wird zusammengezählt, was in deinen eigenen Dateien Platz belegt…',
  'What takes room in your own files': 'Was in deinen eigenen Dateien Platz belegt',
  'Files as they are': 'Dateien, wie sie sind',
  'Only in old versions': 'Nur in alten Versionen',
  'Only in the trash': 'Nur im Papierkorb',
  'Without old versions and the trash {size} would be free.':
    'Ohne alte Versionen und Papierkorb wären {size} frei.',
  'Look into the trash': 'Zum Papierkorb',

  Password: 'Passwort',
  'With a new one you are signed out everywhere else, and your keys and tokens end.':
    'Mit einem neuen wirst du überall sonst abgemeldet, und deine Schlüssel und Token enden.',
  'Current password': 'Bisheriges Passwort',
  'New password': 'Neues Passwort',
  'Change password': 'Passwort ändern',
  'Your password is changed. You are signed out everywhere else.':
    'Dein Passwort ist geändert. Überall sonst bist du jetzt abgemeldet.',

  Code: 'Code',
  Codes: 'Codes',
  'Whoever has your password still needs a code from your phone to get in.':
    'Wer dein Passwort kennt, braucht dann noch einen Code von deinem Telefon.',
  'Codes are on. {codes} left.': 'Codes sind eingeschaltet. Übrig: {codes}.',
  'For new recovery codes turn codes off, and on again.':
    'Für neue Ersatzcodes schalte die Codes aus und wieder ein.',
  'Turn codes on': 'Codes einschalten',
  'Turn codes off': 'Codes ausschalten',
  'Turn codes off?': 'Codes ausschalten?',
  'From then on your password alone lets somebody in.':
    'Danach genügt allein das Passwort, um hineinzukommen.',
  'A last one from your authenticator, or a recovery code.':
    'Ein letzter aus deiner Authenticator-App oder ein Ersatzcode.',
  'Codes are off. Your password is enough to sign in.':
    'Codes sind ausgeschaltet. Zum Anmelden genügt dein Passwort.',
  'Scan this with an authenticator on your phone. Any will do.':
    'Scanne das Bild mit einer Authenticator-App auf deinem Telefon. Jede ist geeignet.',
  'Picture for the authenticator': 'QR-Code für die Authenticator-App',
  'Or type this into it': 'Oder tippe das dort ein',
  'The six digits that the authenticator shows now.':
    'Die sechs Ziffern, die die Authenticator-App gerade zeigt.',
  'Codes are on': 'Codes sind eingeschaltet',
  'Keep these recovery codes where you find them without your phone. Each lets you in once. They are shown this once.':
    'Bewahre diese Ersatzcodes dort auf, wo du sie auch ohne Telefon findest. Jeder gilt einmal. Sie werden nur dieses eine Mal gezeigt.',
  'Recovery codes': 'Ersatzcodes',
  'Save as a file': 'Als Datei speichern',

  'Where you are signed in': 'Wo du angemeldet bist',
  'If you do not know one of these, sign it out and change your password.':
    'Kennst du etwas davon nicht, melde es ab und ändere dein Passwort.',
  'This browser': 'Dieser Browser',
  'used today': 'heute benutzt',
  'used {time}': 'benutzt {time}',
  'Sign out {name}': '{name} abmelden',
  'Sign out everywhere else': 'Überall sonst abmelden',

  'Keys for programs': 'Schlüssel für Programme',
  'Backups, scripts and everything that speaks S3 sign in with a key of their own.':
    'Backups, Skripte und alles, was S3 spricht, melden sich mit eigenen Schlüsseln an.',
  'Key for S3': 'Schlüssel für S3',
  'Token for scripts': 'Token für Skripte',
  'End {name}': '{name} beenden',
  'New key for S3': 'Neuer Schlüssel für S3',
  'New token for scripts': 'Neues Token für Skripte',
  'What it is for, so that you know it again.': 'Wofür es ist, damit du es wiedererkennst.',
  'What it can do, at most': 'Was es höchstens darf',
  'Whatever I can do': 'Alles, was ich darf',
  'In 90 days': 'In 90 Tagen',
  'Your new key': 'Dein neuer Schlüssel',
  'Access key': 'Schlüssel-ID (Access key)',
  'Secret key': 'Geheimer Schlüssel (Secret key)',
  'Programs cannot reach this cluster through S3 yet. An administrator can switch that on.':
    'Programme erreichen diesen Cluster noch nicht über S3. Das kann jemand aus der Verwaltung einschalten.',
  'Lines for your terminal': 'Zeilen für dein Terminal',
  'Your new token': 'Dein neues Token',
  Token: 'Token',
  'Try it in your terminal': 'Zum Ausprobieren im Terminal',
  'Copy it now: it is shown this once.': 'Kopiere es jetzt: Es wird nur dieses eine Mal gezeigt.',

  'Sign in': 'Anmelden',
  'Signing in…': 'Wird angemeldet…',
  'You were signed out. What you have typed is still there.':
    'Du wurdest abgemeldet. Was du getippt hast, ist noch da.',
  'Sign in with your organisation': 'Über deine Organisation anmelden',
  'The six digits that your authenticator shows, or one of your recovery codes.':
    'Die sechs Ziffern aus deiner Authenticator-App oder einer deiner Ersatzcodes.',
  'Your files on your own disks': 'Deine Dateien auf deinen eigenen Festplatten',
  'Choose your password': 'Wähle dein Passwort',
  'The one you have signed in with was made for the first time only.':
    'Das, womit du dich angemeldet hast, war nur für das erste Mal.',
  'First password': 'Erstes Passwort',
  'Save and go on': 'Speichern und weiter',
  Welcome: 'Willkommen',
  'Choose a password. From then on you sign in as {login}.':
    'Wähle ein Passwort. Danach meldest du dich als {login} an.',
  'Something is missing': 'Da fehlt etwas',
  'Open the whole address of your invitation, with everything behind the #.':
    'Öffne die ganze Adresse deiner Einladung, mit allem hinter dem #.',
  'This invitation was used already.': 'Diese Einladung wurde schon benutzt.',
  'Sign in with your own password': 'Melde dich mit deinem eigenen Passwort an',

  'Somebody shares this with you': 'Jemand teilt das mit dir',
  'This link opens nothing': 'Dieser Link öffnet nichts',
  'Either this link has ended, or there never was one. Ask whoever sent it for another.':
    'Entweder ist er beendet, oder es gab ihn nie. Lass dir einen neuen schicken.',
  '{who} shares this with you': '{who} teilt das mit dir',
  'Open in the browser': 'Im Browser öffnen',
  'Download all': 'Alles herunterladen',
  Notifications: 'Benachrichtigungen',
  'Get notified when someone shares a folder with you or changes one, even while CloudSync is closed.':
    'Erfahre, wenn jemand einen Ordner mit dir teilt oder darin etwas ändert, auch wenn CloudSync geschlossen ist.',
  'Notifications are on in this browser.': 'Benachrichtigungen sind in diesem Browser eingeschaltet.',
  'Notifications are off in this browser.': 'Benachrichtigungen sind in diesem Browser ausgeschaltet.',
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
};
